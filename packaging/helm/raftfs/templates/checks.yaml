{{- /*
SPDX-License-Identifier: Apache-2.0
Refuses the values for which the schema has no rule, or no message that helps.
*/ -}}
{{- $voters := .Values.voters | default dict }}
{{- $learners := .Values.learners | default dict }}
{{- if or (lt (len $voters) 3) (gt (len $voters) 9) }}
{{- $example := "voters: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}" }}
{{- fail (printf "voters has %d machines, but needs 3 to 9, as in %s" (len $voters) $example) }}
{{- end }}
{{- if gt (add (len $voters) (len $learners)) 64 }}
{{- fail "voters and learners have more than 64 machines, which is the limit of a cluster" }}
{{- end }}

{{- range $name, $_ := $learners }}
{{- if hasKey $voters $name }}
{{- fail (printf "%s is in voters and in learners; remove one of the two" $name) }}
{{- end }}
{{- end }}

{{- $nameRule := "^[A-Za-z0-9](([.]?[-A-Za-z0-9])*[.]?[A-Za-z0-9])?$" }}
{{- $byte := "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])" }}
{{- $group := "[0-9A-Fa-f]{1,4}" }}
{{- $groups := printf "%s(:%s)*" $group $group }}
{{- $owners := dict }}
{{- range $name, $host := merge (dict) $voters $learners }}
{{- $isName := and (regexMatch $nameRule $host) (not (regexMatch "(^|[.])[0-9]+$" $host)) }}
{{- $isFour := regexMatch (printf "^%s([.]%s){3}$" $byte $byte) $host }}
{{- $isFull := regexMatch (printf "^%s(:%s){7}$" $group $group) $host }}
{{- $isShort := regexMatch (printf "^(%s)?::(%s)?$" $groups $groups) $host }}
{{- $isSix := or $isFull (and $isShort (lt (len (regexFindAll $group $host -1)) 8)) }}
{{- if or (not (or $isName $isFour $isSix)) (regexMatch "^[0.:]+$" $host) }}
{{- fail (printf "%s has the address %q; give an IP address or a name, and no port" $name $host) }}
{{- end }}
{{- if hasKey $owners $host }}
{{- fail (printf "%s and %s have the same address, %s" (get $owners $host) $name $host) }}
{{- end }}
{{- $_ := set $owners $host $name }}
{{- end }}

{{- range $name, $volume := .Values.volumes }}
{{- if not (kindIs "string" (dig "mode" "" ($volume | default dict))) }}
{{- fail (printf "volumes.%s.mode is a number; put it in quotes, as in \"0750\"" $name) }}
{{- end }}
{{- end }}

{{- /* The options that raftfs passes on: fs/daemon/options/mount_options.c. */}}
{{- $flags := "rw|ro|suid|nosuid|dev|nodev|exec|noexec|async|sync|dirsync|noatime" }}
{{- $others := "allow_other|allow_root|default_permissions|(fs|def|root)?context=[^,]+" }}
{{- range splitList "," (join "," (.Values.mountOptions | default list)) | compact }}
{{- if not (regexMatch (printf "^(%s|%s)$" $flags $others) (trim .)) }}
{{- $remedy := "give options such as ro or noexec, and settings of raftfs in extraArgs" }}
{{- fail (printf "mountOptions has %q; %s" . $remedy) }}
{{- end }}
{{- end }}

{{- if and .Values.metrics.enabled (eq (int .Values.port) (int .Values.metrics.port)) }}
{{- fail "port and metrics.port are the same; change one of them" }}
{{- end }}
{{- if and .Values.metrics.podMonitor.enabled (not .Values.metrics.enabled) }}
{{- fail "metrics.podMonitor.enabled is set, but no pod serves metrics; set metrics.enabled" }}
{{- end }}
{{- $data := printf "%s/" .Values.dataDirectory }}
{{- $run := printf "%s/" .Values.runDirectory }}
{{- if or (hasPrefix $data $run) (hasPrefix $run $data) }}
{{- fail "one of dataDirectory and runDirectory contains the other; change one of them" }}
{{- end }}

{{- range .Values.tolerations }}
{{- if has (.key | default "") (list "" "node.kubernetes.io/unschedulable") }}
{{- fail "tolerations lets admin pods return to a drained machine; name the key of each taint" }}
{{- end }}
{{- end }}

{{- /* A pod is ready only while it votes. Its loss and the upgrade could take two voters. */}}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $machine := .spec.nodeName | default "" }}
{{- if and (eq (get $labels "app.kubernetes.io/name") "raftfs")
  (eq (get $labels "app.kubernetes.io/instance") $.Release.Name)
  (eq (get $labels "app.kubernetes.io/component") "voter")
  (not (hasKey $voters $machine)) (not .metadata.deletionTimestamp) }}
{{- range .status.conditions }}
{{- if and (eq .type "Ready") (eq .status "True") (lookup "v1" "Node" "" $machine) }}
{{- $remedy := "remove or demote it with raftfsctl member, and wait until its pod is not ready" }}
{{- fail (printf "%s still votes, but is not in voters; %s" $machine $remedy) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Without a cluster, lookup finds nothing, and secret.yaml would make a new secret. */}}
{{- if and (not .Values.existingSecret) (not (lookup "v1" "Namespace" "" "default")) }}
{{- $cause := "without access to the cluster, each rendering would have another secret" }}
{{- fail (printf "%s; set existingSecret, or use --dry-run=server" $cause) }}
{{- end }}
