{{- /*
SPDX-License-Identifier: Apache-2.0
The founders' secret. It outlives the release, as the data directories do.
*/ -}}
{{- if not .Values.existingSecret }}
{{- $name := include "raftfs.name" . }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  secret: {{ dig "data" "secret" (randAlphaNum 48 | b64enc) $old | quote }}
{{- end }}
