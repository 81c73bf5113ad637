{{- /*
SPDX-License-Identifier: Apache-2.0
The holders. A mount is lost if its holder and its node are gone at the same time, so an
upgrade must not replace the holders: their strategy is OnDelete.

With that strategy, `helm upgrade --wait` would wait forever for a changed template. So the
template stays as it is in the cluster until holders.revision changes, and each machine has
its own DaemonSet, which does not change when another machine comes or goes.

If no holder runs, as after an installation with a wrong image, no mount can be lost. The
upgrade then replaces them.
*/ -}}
{{- $machines := keys (.Values.voters | default dict) (.Values.learners | default dict) }}
{{- $prefix := printf "%s-holder" (include "raftfs.name" .) }}
{{- $revision := .Values.holders.revision | int | toString }}
{{- $present := dict }}
{{- $running := 0 }}
{{- range $machines }}
{{- with lookup "apps/v1" "DaemonSet" $.Release.Namespace (printf "%s-%s" $prefix .) }}
{{- $_ := set $present .metadata.name . }}
{{- $running = add $running (dig "status" "numberReady" 0 .) }}
{{- end }}
{{- end }}

{{- range $machine := sortAlpha $machines }}
{{- $name := printf "%s-%s" $prefix $machine }}
{{- $old := get $present $name | default dict }}
{{- $oldRevision := dig "metadata" "annotations" "raftfs/revision" "" $old }}
{{- with $ }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "raftfs.labels" . | nindent 4 }}
  annotations:
    raftfs/revision: {{ quote $revision }}
spec:
  selector:
    matchLabels: {{- include "raftfs.selector" . | nindent 6 }}
      app.kubernetes.io/component: holder
      raftfs/machine: {{ quote $machine }}
  updateStrategy:
    type: {{ if and $old (not $running) }}RollingUpdate{{ else }}OnDelete{{ end }}
  {{- if and $running (eq $oldRevision $revision) }}
  template: {{- toYaml $old.spec.template | nindent 4 }}
  {{- else }}
  template:
    metadata:
      labels: {{- include "raftfs.selector" . | nindent 8 }}
        app.kubernetes.io/component: holder
        raftfs/machine: {{ quote $machine }}
    spec:
      {{- include "raftfs.pod" . | nindent 6 }}
      affinity: {{- include "raftfs.nodeAffinity" (list $machine) | nindent 8 }}
      tolerations: [{operator: Exists}]
      # The kernel names each caller by its process ID in the namespace of the holder.
      hostPID: true
      # The holder uses no network, and so does not wait for that of the pods.
      hostNetwork: true
      containers:
        - name: holder
          {{- include "raftfs.image" . | nindent 10 }}
          command:
            - bash
            - -c
            - {{ .Files.Get "scripts/holder.sh" | quote }}
            - holder.sh
            - {{ .Values.runDirectory }}/tree
            {{- include "raftfs.mountArguments" . | nindent 12 }}
          securityContext: {privileged: true}
          resources: {{ toJson .Values.holders.resources }}
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - {{ .Files.Get "scripts/stop.sh" | quote }}
                  - stop.sh
                  - holder
                  - {{ .Values.runDirectory }}
          # There is no liveness probe: killing a holder can only lose the mount.
          readinessProbe:
            exec:
              command:
                - grep
                - -q
                - " {{ .Values.runDirectory }}/tree fuse.raftfs "
                - /proc/self/mounts
            periodSeconds: 10
            timeoutSeconds: 10
          volumeMounts:
            - {name: run, mountPath: {{ .Values.runDirectory }}, mountPropagation: Bidirectional}
      volumes: {{- include "raftfs.runVolume" . | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}
