{{- /*
SPDX-License-Identifier: Apache-2.0
A PersistentVolume and its claim for each entry of "volumes" and each of its namespaces. With
the type Directory, a pod waits until its machine has the tree. The volume has no node affinity,
because that could not be changed when a machine is added. The capacity has no effect.

An uninstallation keeps both. An upgrade that removes their entry deletes both. That needs the
capital in "Keep": Helm 4.2 ignores the case at an uninstallation, but not at an upgrade.

A volume remembers the UID of a deleted claim, and binds no other. Helm does not own that
field, so a hook makes such a volume anew. That does not touch its files. If a new claim exists
and admin pods serve claims, they bind it instead, and the hook could delete a bound volume.
*/ -}}
{{- define "raftfs.keptMetadata" -}}
labels: {{- include "raftfs.labels" . | nindent 2 }}
annotations:
  helm.sh/resource-policy: Keep
  meta.helm.sh/release-name: {{ .Release.Name | quote }}
  meta.helm.sh/release-namespace: {{ .Release.Namespace | quote }}
  argocd.argoproj.io/sync-options: Delete=false
{{- end }}

{{- range (include "raftfs.claims" . | fromYaml).claims }}
{{- $claim := . }}
{{- range $isHook := .needsHook | ternary (list true false) (list false) }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $claim.volume }}
  {{- include "raftfs.keptMetadata" $ | nindent 2 }}
    {{- if $isHook }}
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    {{- end }}
spec:
  hostPath: {path: {{ $.Values.runDirectory }}/tree/volumes/{{ $claim.name }}, type: Directory}
  claimRef: {namespace: {{ quote $claim.namespace }}, name: {{ quote $claim.name }}}
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}
  persistentVolumeReclaimPolicy: Retain
{{- end }}
{{- if not .hasLostNamespace }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote .name }}
  namespace: {{ quote .namespace }}
  {{- include "raftfs.keptMetadata" $ | nindent 2 }}
spec:
  volumeName: {{ .volume }}
  storageClassName: ""
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
{{- end }}
{{- end }}
