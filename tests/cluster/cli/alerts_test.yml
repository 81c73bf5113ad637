# SPDX-License-Identifier: Apache-2.0
# Each alert fires for its cause, and none for the instances "well" and "alone".
rule_files: [../../../packaging/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'raftfs_has_leader{instance="well"}', values: '1x30'}
      - {series: 'raftfs_voters{instance="well"}', values: '3x30'}
      - {series: 'raftfs_voters_available{instance="well"}', values: '3x30'}
      - {series: 'raftfs_voters{instance="alone"}', values: '1x30'}
      - {series: 'raftfs_voters_available{instance="alone"}', values: '1x30'}
      - {series: 'raftfs_member_connected{instance="well",member="n2"}', values: '1x30'}
      - {series: 'raftfs_member_lag_entries{instance="well",member="n2"}', values: '90000-1000x30'}
      - {series: 'raftfs_leader_changes_total{instance="well"}', values: '9x30'}
      - {series: 'raftfs_health{instance="well",check="lag"}', values: '0x30'}
      - {series: 'raftfs_tree_bytes{instance="well"}', values: '94x30'}
      - {series: 'raftfs_tree_limit_bytes{instance="well"}', values: '100x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="well",le="0.5"}', values: '0+995x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="well",le="1"}', values: '0+1000x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="well",le="+Inf"}', values: '0+1000x30'}
      - {series: 'raftfs_has_leader{instance="cut"}', values: '0x30'}
      - {series: 'raftfs_voters{instance="risk"}', values: '5x30'}
      - {series: 'raftfs_voters_available{instance="risk"}', values: '3x30'}
      - {series: 'raftfs_member_connected{instance="down",member="n2"}', values: '0x30'}
      - {series: 'raftfs_tolerated_failures{instance="well"}', values: '0x30'}
      - {series: 'raftfs_member_stalled{instance="well",member="n2",cause="mtu"}', values: '0x30'}
      - {series: 'raftfs_member_stalled{instance="stalled",member="n2",cause="mtu"}', values: '1x30'}
      - {series: 'raftfs_tolerated_failures{instance="stalled"}', values: '0x30'}
      - {series: 'raftfs_has_leader{instance="stalled"}', values: '1x30'}
      - {series: 'raftfs_voters{instance="stalled"}', values: '3x30'}
      - {series: 'raftfs_member_diverged{instance="well",member="n2"}', values: '0x30'}
      - {series: 'raftfs_member_diverged{instance="diverged",member="n2"}', values: '1x30'}
      - {series: 'raftfs_health{instance="well",check="replica"}', values: '0x30'}
      - {series: 'raftfs_health{instance="wrong",check="replica"}', values: '1x30'}
      - {series: 'raftfs_verify_differences_total{instance="well"}', values: '0x30'}
      - {series: 'raftfs_verify_differences_total{instance="mended"}', values: '0 0 1x28'}
      - {series: 'raftfs_repair_time_seconds{instance="well"}', values: '0x30'}
      - {series: 'raftfs_repair_time_seconds{instance="mended"}', values: '0 0 100x28'}
      - {series: 'raftfs_verify_age_seconds{instance="well"}', values: '90000x30'}
      - {series: 'raftfs_level{instance="well"}', values: '5x30'}
      - {series: 'raftfs_verify_age_seconds{instance="older"}', values: '300000x30'}
      - {series: 'raftfs_level{instance="older"}', values: '4x30'}
      - {series: 'raftfs_verify_age_seconds{instance="overdue"}', values: '300000x30'}
      - {series: 'raftfs_level{instance="overdue"}', values: '5x30'}
      - {series: 'raftfs_leader_changes_total{instance="unstable"}', values: '0+1x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="slow",le="0.5"}', values: '0+98x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="slow",le="1"}', values: '0+100x30'}
      - {series: 'raftfs_log_sync_seconds_bucket{instance="slow",le="+Inf"}', values: '0+100x30'}
      - {series: 'raftfs_tree_bytes{instance="tree"}', values: '96x30'}
      - {series: 'raftfs_tree_limit_bytes{instance="tree"}', values: '100x30'}
      - {series: 'raftfs_disk_free_bytes{instance="disk"}', values: '4x30'}
      - {series: 'raftfs_disk_size_bytes{instance="disk"}', values: '100x30'}
      - {series: 'raftfs_member_connected{instance="lags",member="n2"}', values: '1x30'}
      - {series: 'raftfs_member_lag_entries{instance="lags",member="n2"}', values: '0+500x30'}
      - {series: 'raftfs_health{instance="repair",check="repair"}', values: '1x30'}
      - {series: 'raftfs_resource_used{instance="well",resource="history_bytes"}', values: '99x30'}
      - {series: 'raftfs_resource_limit{instance="well",resource="history_bytes"}', values: '100x30'}
      - {series: 'raftfs_resource_top_uid{instance="well",resource="history_bytes"}', values: '1000x30'}
      - {series: 'raftfs_resource_used{instance="well",resource="locks"}', values: '89x30'}
      - {series: 'raftfs_resource_limit{instance="well",resource="locks"}', values: '100x30'}
      - {series: 'raftfs_resource_top_uid{instance="well",resource="locks"}', values: '1000x30'}
      - {series: 'raftfs_resource_used{instance="locks",resource="locks"}', values: '91x30'}
      - {series: 'raftfs_resource_limit{instance="locks",resource="locks"}', values: '100x30'}
      - {series: 'raftfs_resource_top_uid{instance="locks",resource="locks"}', values: '1000x30'}
      - {series: 'raftfs_has_leader{instance="gone"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="RaftfsNoLeader",instance="cut"}', value: 1}
          - {labels: '{alertname="RaftfsQuorumAtRisk",instance="risk"}', value: 1}
          - {labels: '{alertname="RaftfsDiverged",instance="diverged"}', value: 1}
          - {labels: '{alertname="RaftfsReplicaWrong",instance="wrong"}', value: 1}
          - {labels: '{alertname="RaftfsUnhealthy",instance="wrong"}', value: 1}
          - {labels: '{alertname="RaftfsReplicaDiffered",instance="mended"}', value: 1}
          - {labels: '{alertname="RaftfsRepaired",instance="mended"}', value: 1}
          - {labels: '{alertname="RaftfsNotVerified",instance="overdue"}', value: 1}
          - {labels: '{alertname="RaftfsMemberDown",instance="down"}', value: 1}
          - {labels: '{alertname="RaftfsMemberStalled",instance="stalled"}', value: 1}
          - {labels: '{alertname="RaftfsQuorumAtRisk",instance="stalled"}', value: 1}
          - {labels: '{alertname="RaftfsLeaderUnstable",instance="unstable"}', value: 1}
          - {labels: '{alertname="RaftfsDiskSlow",instance="slow"}', value: 1}
          - {labels: '{alertname="RaftfsNearlyFull",instance="tree"}', value: 1}
          - {labels: '{alertname="RaftfsNearlyFull",instance="disk"}', value: 1}
          - {labels: '{alertname="RaftfsResourceLow",instance="locks"}', value: 1}
          - {labels: '{alertname="RaftfsBehind",instance="lags"}', value: 1}
          - {labels: '{alertname="RaftfsBehind",instance="repair"}', value: 1}
          - {labels: '{alertname="RaftfsUnhealthy",instance="repair"}', value: 1}
          - {labels: '{alertname="RaftfsUnhealthy",instance="gone"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'raftfs_unfinished{instance="stuck",change="joining"}', values: '1x400'}
      - {series: 'raftfs_unfinished{instance="well",change="upgrade"}', values: '0x300 1x100'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RaftfsUnfinished"})
        eval_time: 390m
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}
  - interval: 15s # the wait for missing voters and an election take a little over a minute
    input_series:
      - {series: 'raftfs_has_leader{instance="waits"}', values: '0x5 1x5'}
    alert_rule_test:
      - {alertname: RaftfsNoLeader, eval_time: 80s, exp_alerts: []}
