# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftfs.name" . }}-scripts
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
data: {{- (.Files.Glob "scripts/{admin,claims,node,ready,stop}.*").AsConfig | nindent 2 }}
