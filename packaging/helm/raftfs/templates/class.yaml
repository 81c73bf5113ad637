{{- /*
SPDX-License-Identifier: Apache-2.0
The StorageClass, and the rights with which scripts/claims.sh serves its claims. The volumes
that the script makes are no part of the release, and have no finalizer that needs it.
*/ -}}
{{- $class := include "raftfs.class" . | fromYaml }}
{{- $account := printf "%s-admin" (include "raftfs.name" .) }}
{{- $role := printf "%s.%s" .Release.Namespace $account }}
{{- if $class.enabled }}
{{- with lookup "storage.k8s.io/v1" "StorageClass" "" $class.name }}
{{- if ne .provisioner $class.provisioner }}
{{- $remedy := "choose another storageClass.name, or set storageClass.enabled to false" }}
{{- fail (printf "the StorageClass %s belongs to %s; %s" $class.name .provisioner $remedy) }}
{{- else if ne .reclaimPolicy $class.reclaimPolicy }}
{{- $remedy := printf "first run kubectl delete storageclass %s; its volumes stay" $class.name }}
{{- fail (printf "Kubernetes cannot change the reclaimPolicy of a class; %s" $remedy) }}
{{- end }}
{{- end }}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote $class.name }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
provisioner: {{ $class.provisioner }}
reclaimPolicy: {{ $class.reclaimPolicy }}
allowVolumeExpansion: true
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [list, create, patch, delete]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
