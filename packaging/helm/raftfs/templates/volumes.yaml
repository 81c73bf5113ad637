{{- /*
SPDX-License-Identifier: Apache-2.0
A PersistentVolume and its claim for each volume and namespace. With the type Directory, a
pod waits until its machine has the tree. The volume has no node affinity, because that
could not be changed when a machine is added. The capacity is required, but has no effect.
*/ -}}
{{- range $name, $volume := .Values.volumes }}
{{- range $namespace := dig "namespaces" (list $.Release.Namespace) ($volume | default dict) }}
{{- $id := list $.Release.Namespace (include "raftfs.name" $) $namespace $name | join "." }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $id }}
  labels: {{- include "raftfs.labels" $ | nindent 4 }}
spec:
  hostPath: {path: {{ $.Values.runDirectory }}/tree/volumes/{{ $name }}, type: Directory}
  claimRef: {namespace: {{ quote $namespace }}, name: {{ quote $name }}}
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}
  persistentVolumeReclaimPolicy: Retain
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $namespace }}
  labels: {{- include "raftfs.labels" $ | nindent 4 }}
spec:
  volumeName: {{ $id }}
  storageClassName: ""
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
{{- end }}
{{- end }}
