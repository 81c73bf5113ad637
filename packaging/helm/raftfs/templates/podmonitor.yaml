{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.metrics.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "raftfs.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  {{- $labels := include "raftfs.labels" . | fromYaml }}
  labels: {{ merge $labels (.Values.metrics.podMonitor.labels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {{- include "raftfs.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        # The alerts would take the series of a replaced pod for a node that has vanished.
        - {action: labeldrop, regex: pod}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: instance}
{{- end }}
