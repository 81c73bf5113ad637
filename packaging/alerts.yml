# SPDX-License-Identifier: Apache-2.0
# Alert rules for Prometheus. docs/monitoring.md says how to use them.
groups:
  - name: raftfs
    rules:
      - alert: RaftfsNoLeader
        expr: raftfs_has_leader == 0
        for: 2m # after a long stop, a node may wait a minute for missing voters
        labels: {severity: critical}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            has no quorum, so its writes fail.
          description: Run raftfsctl health there.
      - alert: RaftfsQuorumAtRisk
        expr: |
          (raftfs_voters_available == floor(raftfs_voters / 2) + 1
            and raftfs_voters_available < raftfs_voters)
          or (raftfs_tolerated_failures == 0 and raftfs_has_leader == 1 and raftfs_voters > 2
            and ignoring (member, cause) raftfs_member_stalled == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            loses its quorum if one more voter fails.
          description: Bring the missing or stalled voters back, and stop no other.
      - alert: RaftfsDiverged
        expr: raftfs_member_diverged == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            reports that {{ $labels.member }} has diverged.
          description: Keep the data directory of that member, and run raftfsctl health there.
      - alert: RaftfsReplicaWrong
        expr: raftfs_health{check="replica"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: raftfs on {{ $labels.instance }} reports a replica that may be wrong.
          description: Run raftfsctl verify, which names the members and the files.
      - alert: RaftfsReplicaDiffered
        expr: increase(raftfs_verify_differences_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: raftfs on {{ $labels.instance }} has found replicas to differ.
          description: Its log names the member and the files. Test that machine's memory.
      - alert: RaftfsRepaired
        expr: raftfs_repair_time_seconds > 0 and time() - raftfs_repair_time_seconds < 86400
        labels: {severity: warning}
        annotations:
          summary: raftfs on {{ $labels.instance }} was repaired within the last day.
          description: Its log says what was damaged. Check that machine's disk and memory.
      - alert: RaftfsNotVerified
        expr: raftfs_verify_age_seconds > 3 * 86400 and raftfs_level >= 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: raftfs on {{ $labels.instance }} has not been found equal for three days.
          description: Run raftfsctl verify, which says what is missing.
      - alert: RaftfsMemberDown
        expr: raftfs_member_connected == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            gets no answer from {{ $labels.member }}.
          description: Start that member, or replace it with raftfsctl member replace.
      - alert: RaftfsMemberStalled
        expr: raftfs_member_stalled == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }} reports that {{ $labels.member }}
            answers but makes no progress (cause: {{ $labels.cause }}).
          description: Run raftfsctl health there, which says what helps.
      - alert: RaftfsLeaderUnstable
        expr: increase(raftfs_leader_changes_total[15m]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            has seen four new leaders in 15 minutes.
          description: Look at the network, and at the load and the disks of the voters.
      - alert: RaftfsDiskSlow
        expr: histogram_quantile(0.99, rate(raftfs_log_sync_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            needs over 0.5 s for more than 1 % of its syncs.
          description: Look at its data disk, and at what else uses it.
      - alert: RaftfsNearlyFull
        expr: |
          raftfs_tree_bytes / raftfs_tree_limit_bytes > 0.95
          or raftfs_tree_inodes / raftfs_tree_limit_inodes > 0.95
          or 1 - raftfs_disk_free_bytes / raftfs_disk_size_bytes > 0.95
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            has used over 95 % of its tree or its data disk.
          description: Remove files, raise raftfsctl limits, or free space on the disk.
      - alert: RaftfsResourceLow
        expr: |
          raftfs_resource_top_uid{resource!="history_bytes"}
          and raftfs_resource_used / raftfs_resource_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            is short of {{ $labels.resource }}, and uid {{ printf "%.0f" $value }} has most.
          description: Run raftfsctl health there.
      - alert: RaftfsBehind
        expr: |
          (raftfs_member_lag_entries > 1000
            and delta(raftfs_member_lag_entries[5m]) > 0
            and raftfs_member_connected == 1)
          or raftfs_health{check=~"lag|repair"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            reports a lag or a repair that does not end.
          description: Run raftfsctl top on the leader to see which member is behind.
      - alert: RaftfsUnfinished
        expr: raftfs_unfinished == 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: raftfs on {{ $labels.instance }} has not finished its {{ $labels.change }}.
          description: Run raftfsctl health there.
      - alert: RaftfsUnhealthy
        expr: |
          raftfs_health == 1
          or (last_over_time(raftfs_has_leader[1d]) unless raftfs_has_leader)
          or absent(raftfs_has_leader)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            raftfs on {{ $labels.instance }}
            {{ with $labels.check }}fails the check {{ . }}{{ else }}has no metrics{{ end }}.
          description: Run raftfsctl health there, and see that node_exporter can read the file.
