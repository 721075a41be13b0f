# For `promtool test rules`: a cluster of two nodes that works, then one in which everything fails.
rule_files:
  - ../../../deploy/monitoring/alerts.yaml
evaluation_interval: 1m
tests:
  - name: a cluster that works
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x61" }
      - { series: 'hedgerow_is_leader{job="h", instance="a"}', values: "1x30 0x30" }
      - { series: 'hedgerow_is_leader{job="h", instance="b"}', values: "0x30 1x30" }
      - { series: 'hedgerow_leader_known{job="h", instance="a"}', values: "1x61" }
      - {
          series: 'hedgerow_lease_transitions_total{job="h", instance="a", to="lost"}',
          values: "0x30 1x30",
        }
      - { series: 'hedgerow_lease_failures_total{job="h", instance="a"}', values: "3x61" }
      - {
          series: 'hedgerow_calls_total{job="h", instance="a", call="put", code="ok"}',
          values: "0+1000x61",
        }
      - {
          series: 'hedgerow_calls_total{job="h", instance="a", call="put", code="timeout"}',
          values: "0+5x61",
        }
      - {
          series: 'hedgerow_calls_total{job="h", instance="a", call="put", code="conflict"}',
          values: "0+500x61",
        }
      - {
          series: 'hedgerow_cluster_node_gossip_alive_peers{job="h", instance="a"}',
          values: "2x61",
        }
      - {
          series: 'hedgerow_cluster_node_gossip_alive_peers{job="h", instance="b"}',
          values: "2x61",
        }
      - {
          series: 'hedgerow_cluster_node_stalled_seconds_total{job="h", instance="a"}',
          values: "0+1x61",
        }
      - { series: 'hedgerow_shard_sessions_lost_total{job="h", instance="a"}', values: "2x61" }
      - {
          series: 'hedgerow_schedule_last_failure_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "200x61",
        }
      - {
          series: 'hedgerow_schedule_last_success_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "100x61",
        }
      - {
          series: 'hedgerow_schedule_last_success_timestamp_seconds{job="h", instance="b", schedule="report"}',
          values: "300x61",
        }
      - {
          series: 'hedgerow_task_failures_total{job="h", instance="a", kind="leader"}',
          values: "0x55 1x5",
        }
      - {
          series: 'hedgerow_spill_used_bytes{job="h", instance="a", medium="disk"}',
          values: "80x61",
        }
      - {
          series: 'hedgerow_spill_limit_bytes{job="h", instance="a", medium="disk"}',
          values: "100x61",
        }
      - {
          series: 'hedgerow_spill_used_bytes{job="h", instance="a", medium="memory"}',
          values: "0x61",
        }
      - {
          series: 'hedgerow_spill_limit_bytes{job="h", instance="a", medium="memory"}',
          values: "0x61",
        }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 29m, exp_samples: [] }
      - { expr: ALERTS, eval_time: 60m, exp_samples: [] }
  - name: a cluster that fails
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x61" }
      - { series: 'hedgerow_is_leader{job="h", instance="a"}', values: "0x61" }
      - { series: 'hedgerow_is_leader{job="h", instance="b"}', values: "0x61" }
      - { series: 'hedgerow_is_leader{job="other", instance="c"}', values: "1x61" }
      - { series: 'hedgerow_leader_known{job="h", instance="a"}', values: "0x61" }
      - {
          series: 'hedgerow_lease_transitions_total{job="h", instance="a", to="lost"}',
          values: "0+1x61",
        }
      - { series: 'hedgerow_lease_failures_total{job="h", instance="a"}', values: "0+6x61" }
      - {
          series: 'hedgerow_calls_total{job="h", instance="a", call="put", code="ok"}',
          values: "0+900x61",
        }
      - {
          series: 'hedgerow_calls_total{job="h", instance="a", call="put", code="timeout"}',
          values: "0+100x61",
        }
      - {
          series: 'hedgerow_cluster_node_gossip_alive_peers{job="h", instance="a"}',
          values: "2x61",
        }
      - {
          series: 'hedgerow_cluster_node_gossip_alive_peers{job="h", instance="b"}',
          values: "1x61",
        }
      - {
          series: 'hedgerow_cluster_node_stalled_seconds_total{job="h", instance="a"}',
          values: "0+6x61",
        }
      - { series: 'hedgerow_shard_sessions_lost_total{job="h", instance="a"}', values: "0x55 1x5" }
      - {
          series: 'hedgerow_schedule_last_failure_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "0x55 200x5",
        }
      - {
          series: 'hedgerow_schedule_last_success_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "0x61",
        }
      - {
          series: 'hedgerow_task_failures_total{job="h", instance="a", kind="leader"}',
          values: "0+1x61",
        }
      - {
          series: 'hedgerow_spill_used_bytes{job="h", instance="a", medium="disk"}',
          values: "95x61",
        }
      - {
          series: 'hedgerow_spill_limit_bytes{job="h", instance="a", medium="disk"}',
          values: "100x61",
        }
    alert_rule_test:
      - alertname: HedgerowCallsFail
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: h, call: put, severity: warning }
            exp_annotations:
              summary: 10% of the calls put of h fail.
              description: The label code of hedgerow_calls_total has the error codes. docs/reference/errors.md lists a fix for each code.
              runbook: docs/operate/runbook.md#the-leader-is-sick
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - { labels: '{alertname="HedgerowNoLeader", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowLeaderUnknown", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowLeaderChangesOften", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowStoreFails", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowCallsFail", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowMembersDiffer", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowNodeStalls", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowShardSessionsLost", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowSpillNearlyFull", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleFails", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowTaskFails", job="h"}', value: 1 }
  - name: all pods of one cluster die
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x9 stale" }
      - { series: 'hedgerow_build_info{job="other", instance="c"}', values: "1x30" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - { labels: '{alertname="HedgerowDown", job="h"}', value: 1 }
  - name: no node was ever scraped
    interval: 1m
    input_series:
      - { series: 'up{job="h"}', values: "0x30" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="HedgerowDown"}', value: 1 }
  - name: a rolling update leaves a minute without pods, and delays a run
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x9 stale" }
      - { series: 'hedgerow_build_info{job="h", instance="b"}', values: "_x11 1x20" }
      - {
          series: 'hedgerow_schedule_overdue_seconds{job="h", instance="a", schedule="report"}',
          values: "0x9 stale",
        }
      - {
          series: 'hedgerow_schedule_overdue_seconds{job="h", instance="b", schedule="report"}',
          values: "_x11 70 0x19",
        }
    promql_expr_test:
      - expr: count by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 20m
        exp_samples: []
  - name: the alerts of schedules outlast a change of the leader
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x30" }
      - {
          series: 'hedgerow_schedule_overdue_seconds{job="h", instance="a", schedule="report"}',
          values: "200x9 stale",
        }
      - {
          series: 'hedgerow_schedule_overdue_seconds{job="h", instance="b", schedule="report"}',
          values: "_x12 200x9",
        }
      - {
          series: 'hedgerow_schedule_overrun_seconds{job="h", instance="a", schedule="report"}',
          values: "200x9 stale",
        }
      - {
          series: 'hedgerow_schedule_overrun_seconds{job="h", instance="b", schedule="report"}',
          values: "_x12 200x9",
        }
      - {
          series: 'hedgerow_schedule_last_skip_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "200x9 stale",
        }
      - {
          series: 'hedgerow_schedule_last_skip_timestamp_seconds{job="h", instance="b", schedule="report"}',
          values: "_x12 200x9",
        }
      - {
          series: 'hedgerow_schedule_last_failure_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "200x9 stale",
        }
      - {
          series: 'hedgerow_schedule_last_failure_timestamp_seconds{job="h", instance="b", schedule="report"}',
          values: "_x12 200x9",
        }
      - {
          series: 'hedgerow_schedule_last_success_timestamp_seconds{job="h", instance="a", schedule="report"}',
          values: "100x9 stale",
        }
      - {
          series: 'hedgerow_schedule_last_success_timestamp_seconds{job="h", instance="b", schedule="report"}',
          values: "_x12 100x9",
        }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="HedgerowScheduleOverdue", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleOverruns", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleSkipped", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleFails", job="h"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="HedgerowScheduleOverdue", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleOverruns", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleSkipped", job="h"}', value: 1 }
          - { labels: '{alertname="HedgerowScheduleFails", job="h"}', value: 1 }
  - name: a service that is down or keeps crashing alerts, and one that starts late or crashes once does not
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="down"}', values: "1x30" }
      - { series: 'hedgerow_attached_processes{job="h", instance="down"}', values: "1x10 0x20" }
      - { series: 'hedgerow_attached_processes{job="h", instance="crashing"}', values: "1x30" }
      - {
          series: 'hedgerow_attachments_expired_total{job="h", instance="crashing"}',
          values: "0+1x30",
        }
      - { series: 'hedgerow_attached_processes{job="h", instance="late"}', values: "0x3 1x27" }
      - { series: 'hedgerow_attached_processes{job="h", instance="once"}', values: "1x10 0x1 1x18" }
      - {
          series: 'hedgerow_attachments_expired_total{job="h", instance="once"}',
          values: "0x10 1x20",
        }
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="HedgerowProcessMissing", instance="down"}', value: 1 }
          - { labels: '{alertname="HedgerowProcessMissing", instance="crashing"}', value: 1 }
  - name: a prefix without workers alerts, and neither a short gap nor a shared node without a process does
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x30" }
      - { series: 'hedgerow_attached_processes{job="h", instance="a"}', values: "0x30" }
      - { series: 'hedgerow_unreached_worker_nodes{job="h", instance="a"}', values: "0x30" }
      - {
          series: 'hedgerow_prefix_workers{job="h", instance="a", prefix="down/"}',
          values: "2x10 0x20",
        }
      - {
          series: 'hedgerow_prefix_workers{job="h", instance="a", prefix="gap/"}',
          values: "2x10 0x2 2x17",
        }
      - { series: 'hedgerow_prefix_workers{job="h", instance="a", prefix="up/"}', values: "0x30" }
      - { series: 'hedgerow_prefix_workers{job="h", instance="b", prefix="up/"}', values: "2x30" }
    promql_expr_test:
      - expr: count by (alertname, prefix) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="HedgerowWorkersMissing", prefix="down/"}', value: 1 }
  - name: handlers that keep failing alert, and rare failures do not
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x30" }
      - {
          series: 'hedgerow_calls_total{job="h", call="send_to_owner", code="handler_failed"}',
          values: "0+6x30",
        }
      - {
          series: 'hedgerow_calls_total{job="h", call="send", code="handler_failed"}',
          values: "0+1x30",
        }
      - { series: 'hedgerow_calls_total{job="h", call="send", code="ok"}', values: "0+1000x30" }
      - {
          series: 'hedgerow_handler_failures_total{job="h", instance="a", kind="broadcast"}',
          values: "0+1x30",
        }
      - {
          series: 'hedgerow_handler_failures_total{job="h", instance="b", kind="broadcast"}',
          values: "0x15 1x15",
        }
    promql_expr_test:
      - expr: count by (alertname, call, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="HedgerowHandlerFails", call="send_to_owner"}', value: 1 }
          - { labels: '{alertname="HedgerowBroadcastHandlerFails", instance="a"}', value: 1 }
  - name: a node that is cut off or has the leader's address alerts with that cause, and a short cut does not
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x10" }
      - { series: 'hedgerow_leader_unreachable{job="h", instance="a"}', values: "1x10" }
      - { series: 'hedgerow_leader_unreachable{job="h", instance="b"}', values: "0x3 1 0x6" }
      - { series: 'hedgerow_address_shared{job="h", instance="c"}', values: "1x10" }
      - { series: 'hedgerow_leader_known{job="h", instance="c"}', values: "0x10" }
    promql_expr_test:
      - expr: count by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[10m]))
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="HedgerowLeaderUnreachable", instance="a"}', value: 1 }
          - { labels: '{alertname="HedgerowAddressShared", instance="c"}', value: 1 }
  - name: a token file that stays invalid alerts, and one that is corrected within minutes does not
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x10" }
      - { series: 'hedgerow_client_tokens_invalid{job="h", instance="a"}', values: "1x10" }
      - { series: 'hedgerow_client_tokens_invalid{job="h", instance="b"}', values: "1x2 0x7" }
    promql_expr_test:
      - expr: count by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[10m]))
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="HedgerowTokensInvalid", instance="a"}', value: 1 }
  - name: a schedule alerts once it has been paused for a day
    interval: 2m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x730" }
      - {
          series: 'hedgerow_schedule_paused{job="h", instance="a", schedule="report"}',
          values: "1x730",
        }
      - {
          series: 'hedgerow_schedule_paused{job="h", instance="a", schedule="export"}',
          values: "1x300 0x430",
        }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 23h, exp_samples: [] }
      - expr: count by (alertname, schedule) (ALERTS{alertstate="firing"})
        eval_time: 24h10m
        exp_samples:
          - { labels: '{alertname="HedgerowSchedulePaused", schedule="report"}', value: 1 }
  - name: a restarted alarm and a large state alert for half an hour
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x50" }
      - { series: 'hedgerow_alarms_restarted_total{job="h", instance="a"}', values: "0x4 1x45" }
      - { series: 'hedgerow_large_states_total{job="h", instance="a"}', values: "0x4 3x45" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="HedgerowAlarmsRestart"}', value: 1 }
          - { labels: '{alertname="HedgerowStateNearlyFull"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 40m, exp_samples: [] }
  - name: a handler that outlasts its signal alerts only if it goes on for minutes
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x20" }
      - {
          series: 'hedgerow_hung_step_seconds{job="h", instance="a", prefix="orders/"}',
          values: "_ 600 stale _ _ 30+60x5 stale",
        }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname, prefix) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{alertname="HedgerowStepHangs", prefix="orders/"}', value: 1 }]
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: [] }
  - name: the hold after a restore alerts once for the cluster, until its release
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="a"}', values: "1x20" }
      - { series: 'hedgerow_restore_hold{job="h", instance="a"}', values: "1x9 0x10" }
      - { series: 'hedgerow_restore_hold{job="h", instance="b"}', values: "1x9 0x10" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="HedgerowRestoreHold"}', value: 1 }]
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: [] }
  - name: failed alarms alert through a change of the leader until their retry, and late ones only if they stay late
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="b"}', values: "1x30" }
      - {
          series: 'hedgerow_alarms{job="h", instance="a", prefix="orders/", phase="failed"}',
          values: "0x4 2x4 stale",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="b", prefix="orders/", phase="failed"}',
          values: "_x11 2x8 0x10",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="a", prefix="games/", phase="late"}',
          values: "7x9 stale",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="b", prefix="games/", phase="late"}',
          values: "_x11 7x8 0x10",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="a", prefix="burst/", phase="late"}',
          values: "0x8 900 stale",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="b", prefix="burst/", phase="late"}',
          values: "_x11 900 0x18",
        }
      - {
          series: 'hedgerow_alarms{job="h", instance="b", prefix="burst/", phase="pending"}',
          values: "_x11 5000x19",
        }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname, prefix) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="HedgerowAlarmsFailed", prefix="orders/"}', value: 1 }
          - { labels: '{alertname="HedgerowAlarmsLate", prefix="games/"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: [] }
      - expr: count_over_time(ALERTS{alertstate="firing", prefix="burst/"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: failed activities alert through a change of the leader until their retry, and late ones only if they stay late
    interval: 1m
    input_series:
      - { series: 'hedgerow_build_info{job="h", instance="b"}', values: "1x30" }
      - {
          series: 'hedgerow_activities{job="h", instance="a", prefix="orders/", name="charge", phase="failed"}',
          values: "0x4 2x4 stale",
        }
      - {
          series: 'hedgerow_activities{job="h", instance="b", prefix="orders/", name="charge", phase="failed"}',
          values: "_x11 2x8 0x10",
        }
      - {
          series: 'hedgerow_activities{job="h", instance="a", prefix="orders/", name="mail", phase="late"}',
          values: "7x9 stale",
        }
      - {
          series: 'hedgerow_activities{job="h", instance="b", prefix="orders/", name="mail", phase="late"}',
          values: "_x11 7x8 0x10",
        }
      - {
          series: 'hedgerow_activities{job="h", instance="a", prefix="orders/", name="burst", phase="late"}',
          values: "0x8 900 stale",
        }
      - {
          series: 'hedgerow_activities{job="h", instance="b", prefix="orders/", name="burst", phase="retrying"}',
          values: "_x11 5000x19",
        }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="HedgerowActivitiesFailed", name="charge"}', value: 1 }
          - { labels: '{alertname="HedgerowActivitiesLate", name="mail"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 24m, exp_samples: [] }
      - expr: count_over_time(ALERTS{alertstate="firing", name="burst"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: an inbox that the nodes cannot read alerts, although it has no gauges
    interval: 1m
    input_series:
      - series: 'hedgerow_store_calls_total{job="h", instance="a", call="inbox_admin", code="store_failed"}'
        values: "1+1x10 11x10"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", phase="unreadable"})
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="HedgerowQueuedCallsStuck"}', value: 1 }]
      - { expr: 'ALERTS{phase="unreadable"}', eval_time: 20m, exp_samples: [] }

  - name: stopped, rejected and old queued calls alert across a change of the counting node, and a burst does not
    interval: 1m
    input_series:
      - {
          series: 'hedgerow_inbox_calls{job="h", instance="a", prefix="subs/", phase="stopped"}',
          values: "1x8 stale",
        }
      - {
          series: 'hedgerow_inbox_calls{job="h", instance="b", prefix="subs/", phase="stopped"}',
          values: "_x11 1x4 0x14",
        }
      - {
          series: 'hedgerow_inbox_calls{job="h", instance="b", prefix="orders/", phase="rejected"}',
          values: "2x15 0x14",
        }
      - {
          series: 'hedgerow_inbox_oldest_seconds{job="h", instance="b", prefix="(unserved)"}',
          values: "30+60x15 0x14",
        }
      - {
          series: 'hedgerow_inbox_calls{job="h", instance="b", prefix="burst/", phase="waiting"}',
          values: "9000x30",
        }
      - {
          series: 'hedgerow_inbox_oldest_seconds{job="h", instance="b", prefix="burst/"}',
          values: "1x5 70 130 190 1x21",
        }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing", prefix!=""}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname, prefix, phase) (ALERTS{alertstate="firing", prefix!=""})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="HedgerowQueuedCallsStuck", prefix="subs/", phase="stopped"}'
            value: 1
          - labels: '{alertname="HedgerowQueuedCallsStuck", prefix="orders/", phase="rejected"}'
            value: 1
          - labels: '{alertname="HedgerowQueuedCallsStuck", prefix="(unserved)", phase="late"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing", prefix!=""}', eval_time: 20m, exp_samples: [] }
      - expr: count_over_time(ALERTS{alertstate="firing", prefix="burst/"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: a large table of keys alerts while it grows, also across a change of the leader
    interval: 30m
    input_series:
      - { series: 'hedgerow_log_table_bytes{job="growing", instance="a"}', values: "11e9x20 stale" }
      - { series: 'hedgerow_log_table_bytes{job="growing", instance="b"}', values: "_x21 12e9x40" }
      - { series: 'hedgerow_log_table_bytes{job="steady", instance="a"}', values: "50e9x60" }
      - { series: 'hedgerow_log_table_bytes{job="small", instance="a"}', values: "1e6+1e8x60" }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="HedgerowKeysGrow", alertstate="firing"})
        eval_time: 26h
        exp_samples: [{ labels: '{job="growing"}', value: 1 }]
