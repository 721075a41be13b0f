# Alerts for Prometheus (`rule_files`). prometheus-rule.yaml has the same alerts for the Prometheus operator.
# The alerts expect one job per cluster and namespace. A ServiceMonitor creates such a job.
groups:
  - name: hedgerow
    rules:
      # Kubernetes removes the targets of dead pods, so `up` cannot tell. `absent` lasts beyond the day.
      - alert: HedgerowDown
        expr: |
          (
            max by (namespace, job) (last_over_time(hedgerow_build_info[1d]))
              unless max by (namespace, job) (hedgerow_build_info)
          ) or on () absent(hedgerow_build_info)
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No node of {{ or $labels.job "any cluster" }} is scraped.
          description: All pods are dead, or Prometheus cannot reach them. Check the pods, their logs, and the targets in Prometheus.
          runbook: docs/operate/runbook.md#find-a-fault
      - alert: HedgerowNoLeader
        expr: sum by (namespace, job) (hedgerow_is_leader) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node leads {{ $labels.job }}.
          description: Puts, locks and messages to the leader wait or fail. Check that the pods reach the database.
          runbook: docs/operate/runbook.md#the-database-is-away
      - alert: HedgerowLeaderUnknown
        expr: hedgerow_leader_known == 0 unless hedgerow_address_shared == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} knows no leader."
          description: Calls that need the leader fail on this node. Check that the node reaches the database.
          runbook: docs/operate/runbook.md#the-database-is-away
      # The range bridges a change of the leader.
      - alert: HedgerowLeaderUnreachable
        expr: max_over_time(hedgerow_leader_unreachable[1m]) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} reaches the database, but not the leader."
          description: Messages and semaphores fail on this node. Open the peer port between the nodes, and check their --peer-addr.
          runbook: docs/operate/runbook.md#nodes-do-not-reach-each-other
      - alert: HedgerowAddressShared
        expr: hedgerow_address_shared == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has the same peer address as the leader."
          description: This node cannot join. Give each node its own --peer-addr that the others reach.
          runbook: docs/operate/runbook.md#nodes-do-not-reach-each-other
      - alert: HedgerowTokensInvalid
        expr: hedgerow_client_tokens_invalid == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has an invalid token file, so some clients may be refused."
          description: Correct the file. "hedgerow doctor" and the node's log name the line.
          runbook: docs/operate/runbook.md#a-client-is-refused
      - alert: HedgerowLeaderChangesOften
        expr: sum by (namespace, job) (increase(hedgerow_lease_transitions_total{to="lost"}[1h])) > 3
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} changed more than three times in an hour.
          description: Check the latency of the database and hedgerow_cluster_node_stalled_seconds_total.
          runbook: docs/operate/runbook.md#the-leader-is-sick
      - alert: HedgerowStoreFails
        expr: rate(hedgerow_lease_failures_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot read or renew the lease."
          description: Check the database, and the network between pod and database. Run hedgerow doctor to find the cause.
          runbook: docs/operate/runbook.md#the-database-is-away
      - alert: HedgerowCallsFail
        expr: |
          sum by (namespace, job, call) (
            rate(hedgerow_calls_total{code=~"internal|no_leader|outcome_unknown|overloaded|store_failed|timeout|unavailable"}[5m])
          ) / sum by (namespace, job, call) (rate(hedgerow_calls_total[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls {{ $labels.call }} of {{ $labels.job }} fail."
          description: The label code of hedgerow_calls_total has the error codes. docs/reference/errors.md lists a fix for each code.
          runbook: docs/operate/runbook.md#the-leader-is-sick
      - alert: HedgerowHandlerFails
        expr: |
          sum by (namespace, job, call) (rate(hedgerow_calls_total{code="handler_failed"}[15m]))
            / sum by (namespace, job, call) (rate(hedgerow_calls_total[15m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Handlers fail for {{ $value | humanizePercentage }} of the calls {{ $labels.call }} of {{ $labels.job }}."
          description: A handler of your service throws. The service's log has the error.
          runbook: docs/operate/runbook.md#a-handler-fails
      # A broadcast succeeds although handlers fail, so hedgerow_calls_total does not count them.
      - alert: HedgerowBroadcastHandlerFails
        expr: increase(hedgerow_handler_failures_total{kind="broadcast"}[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: "A process of {{ $labels.instance }} keeps failing to handle broadcasts."
          description: The attached process may have stale data. Its log and the dashboard have the error.
          runbook: docs/operate/runbook.md#a-handler-fails
      - alert: HedgerowMembersDiffer
        expr: |
          max by (namespace, job) (hedgerow_cluster_node_gossip_alive_peers)
            != min by (namespace, job) (hedgerow_cluster_node_gossip_alive_peers)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Nodes of {{ $labels.job }} know different members.
          description: Check the NetworkPolicy, and that all pods reach each other's peer port.
          runbook: docs/operate/runbook.md#find-a-fault
      - alert: HedgerowNodeStalls
        expr: rate(hedgerow_cluster_node_stalled_seconds_total[5m]) > 0.05
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} stalls for {{ $value | humanizePercentage }} of the time."
          description: Remove the pod's CPU limit, or the work that blocks the event loop.
          runbook: docs/operate/runbook.md#the-leader-is-sick
      - alert: HedgerowShardSessionsLost
        expr: increase(hedgerow_shard_sessions_lost_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} lost the keys that it owned."
          description: The node stalled, or the database responded too late. Check the CPU limit and the latency of the database.
          runbook: docs/operate/runbook.md#the-leader-is-sick
      # Each node counts the workers of all nodes that it reaches.
      - alert: HedgerowWorkersMissing
        expr: max by (namespace, job, prefix) (hedgerow_prefix_workers) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The actors under {{ $labels.prefix }} of {{ $labels.job }} have no worker."
          description: Their calls fail, and their alarms and queued calls wait. Check that their service runs, and its log.
          runbook: docs/operate/runbook.md#a-prefix-has-no-worker
      # A service that crashes again and again has a process most of the time.
      # Only a node with --workers has hedgerow_unreached_worker_nodes, and it needs no process of its own.
      - alert: HedgerowProcessMissing
        expr: |
          (hedgerow_attached_processes == 0 unless hedgerow_unreached_worker_nodes)
            or increase(hedgerow_attachments_expired_total[15m]) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has no attached process, or keeps losing its processes."
          description: The attached service is down, crashes or hangs. Check its log, and run hedgerow status.
          runbook: docs/operate/runbook.md#a-node-has-no-process
      # The ranges of 3 minutes bridge a change of the leader, which reports all schedules.
      - alert: HedgerowScheduleFails
        expr: |
          max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_last_failure_timestamp_seconds[3m]))
            > max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_last_success_timestamp_seconds[3m]))
        labels:
          severity: warning
        annotations:
          summary: The last run of the schedule {{ $labels.schedule }} of {{ $labels.job }} has failed.
          description: '"hedgerow schedules runs NAME" shows the error, and "hedgerow schedules run NAME --time TIME" repeats the run.'
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowScheduleOverdue
        expr: |
          max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_overdue_seconds[3m])) > 120
        labels:
          severity: warning
        annotations:
          summary: The schedule {{ $labels.schedule }} of {{ $labels.job }} is due, but no process runs it.
          description: 'Start a process that declares the schedule, or remove it with "hedgerow schedules delete NAME".'
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowScheduleOverruns
        expr: |
          max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_overrun_seconds[3m])) > 120
        labels:
          severity: warning
        annotations:
          summary: A run of the schedule {{ $labels.schedule }} of {{ $labels.job }} has outlasted its next time.
          description: '"hedgerow schedules runs NAME" names its process, and "hedgerow locks revoke schedule/NAME" ends the run.'
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowScheduleSkipped
        expr: |
          max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_last_skip_timestamp_seconds[3m]))
            > max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_last_success_timestamp_seconds[3m]))
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The schedule {{ $labels.schedule }} of {{ $labels.job }} has skipped a time, and not succeeded since.
          description: '"hedgerow schedules runs NAME" shows the reason, and "hedgerow schedules run NAME --time TIME" runs the job for that time.'
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowSchedulePaused
        expr: max by (namespace, job, schedule) (last_over_time(hedgerow_schedule_paused[3m])) == 1
        for: 1d
        labels:
          severity: info
        annotations:
          summary: The schedule {{ $labels.schedule }} of {{ $labels.job }} has been paused for a day.
          description: 'End the pause with "hedgerow schedules resume NAME", or remove the schedule.'
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowTaskFails
        expr: sum by (namespace, job, kind) (increase(hedgerow_task_failures_total[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: A task of the {{ $labels.kind }} in {{ $labels.job }} keeps failing.
          description: A function of whileLeader, whileOwner or whileLocked throws. The service's log has the error, in the lines "task failed".
          runbook: docs/operate/runbook.md#a-job-failed
      - alert: HedgerowRestoreHold
        expr: max by (namespace, job) (hedgerow_restore_hold) == 1
        labels:
          severity: critical
        annotations:
          summary: No alarm, activity, queued call or cron job of {{ $labels.job }} runs, since its database is a restored backup or a copy.
          description: 'Cancel the work that must not run again, and then run "hedgerow restore release".'
          runbook: docs/operate/runbook.md#restore-a-backup
      # The ranges of 3 minutes bridge a change of the leader, which counts all alarms.
      - alert: HedgerowAlarmsFailed
        expr: |
          max by (namespace, job, prefix) (last_over_time(hedgerow_alarms{phase="failed"}[3m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Alarms under {{ $labels.prefix }} of {{ $labels.job }} have failed ten times, or for the last time.
          description: '"hedgerow alarms --failed" shows the errors, and "hedgerow alarms retry {{ $labels.prefix }}" runs the alarms again.'
          runbook: docs/operate/runbook.md#an-alarm-is-late-or-failed
      # A message may set a failed alarm again before the leader has counted it.
      - alert: HedgerowAlarmsRestart
        expr: sum by (namespace, job) (increase(hedgerow_alarms_restarted_total[30m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Alarms of {{ $labels.job }} have failed, and messages have started them again.
          description: The owner's log has the keys and errors, in the lines "an alarm has failed".
          runbook: docs/operate/runbook.md#an-alarm-is-late-or-failed
      - alert: HedgerowStepHangs
        expr: max by (namespace, job, prefix) (hedgerow_hung_step_seconds) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A handler of {{ $labels.prefix }} in {{ $labels.job }} runs on after its timeout, and blocks its actor.
          description: '"hedgerow status" names the key, the method or alarm, and the process to restart.'
          runbook: docs/operate/runbook.md#calls-to-actors-time-out
      - alert: HedgerowStateNearlyFull
        expr: sum by (namespace, job) (increase(hedgerow_large_states_total[30m])) > 0
        labels:
          severity: warning
        annotations:
          summary: A state of {{ $labels.job }} has over 48 KiB, and its steps fail beyond 64 KiB.
          description: The owner's log has the key, in the line "a state nears the limit". Drop old entries, or use more keys.
          runbook: docs/operate/runbook.md#an-alarm-is-late-or-failed
      # `for` outlasts the range, so the last count of a crashed leader does not alert.
      - alert: HedgerowAlarmsLate
        expr: |
          max by (namespace, job, prefix) (last_over_time(hedgerow_alarms{phase="late"}[3m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Alarms under {{ $labels.prefix }} of {{ $labels.job }} are due, but do not fire in time.
          description: '"hedgerow alarms --late" lists the keys. Check that their owners run, and have a handler for alarms.'
          runbook: docs/operate/runbook.md#an-alarm-is-late-or-failed
      - alert: HedgerowActivitiesFailed
        expr: |
          max by (namespace, job, prefix, name) (last_over_time(hedgerow_activities{phase="failed"}[3m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Activities {{ $labels.name }} under {{ $labels.prefix }} of {{ $labels.job }} have stopped, or have failed ten times.
          description: '"hedgerow activities --failed" shows the errors, and the fix for each cause.'
          runbook: docs/operate/runbook.md#an-activity-is-late-or-failed
      - alert: HedgerowActivitiesLate
        expr: |
          max by (namespace, job, prefix, name) (last_over_time(hedgerow_activities{phase="late"}[3m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Activities {{ $labels.name }} under {{ $labels.prefix }} of {{ $labels.job }} are due, but do not run or end in time.
          description: '"hedgerow activities --late" says whether no process declares them, or all are at their limit.'
          runbook: docs/operate/runbook.md#an-activity-is-late-or-failed
      # A service that expects rejections can route phase="rejected" away.
      - alert: HedgerowQueuedCallsStuck
        expr: |
          max by (namespace, job, prefix, phase) (last_over_time(hedgerow_inbox_calls{phase=~"failed|stopped|rejected"}[3m])) > 0
            or label_replace(
              max by (namespace, job, prefix) (last_over_time(hedgerow_inbox_oldest_seconds[3m])) > 60,
              "phase", "late", "", "")
            or label_replace(
              sum by (namespace, job) (rate(hedgerow_store_calls_total{call="inbox_admin", code="store_failed"}[3m])) > 0,
              "phase", "unreadable", "", "")
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Queued calls{{ with $labels.prefix }} under {{ . }}{{ end }} of {{ $labels.job }} are {{ $labels.phase }}.
          description: 'Their transactions have committed, but the calls have not taken effect. "hedgerow inbox" lists the keys and errors.'
          runbook: docs/operate/runbook.md#a-queued-call-is-stuck
      # A table may be large on purpose, so this fires only while it grows.
      - alert: HedgerowKeysGrow
        expr: |
          max by (namespace, job) (max_over_time(hedgerow_log_table_bytes[1h])) > 10e9
            > 1.01 * max by (namespace, job) (max_over_time(hedgerow_log_table_bytes[1h] offset 1d))
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The keys of {{ $labels.job }} take {{ $value | humanize }}B, and grow by over 1 % a day.
          description: Keys keep all their versions. Limit them with HEDGEROW_KEEP_VERSIONS or HEDGEROW_KEEP_AGE, or give the database more space.
          runbook: docs/operate/runbook.md#the-keys-table-grows
      - alert: HedgerowSpillNearlyFull
        expr: |
          sum by (namespace, job, medium) (hedgerow_spill_used_bytes)
            / sum by (namespace, job, medium) (hedgerow_spill_limit_bytes) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Spill stores use {{ $value | humanizePercentage }} of the {{ $labels.medium }} of {{ $labels.job }}.
          description: Raise HEDGEROW_SPILL_DISK or HEDGEROW_SPILL_MEMORY, or add pods. Once all nodes are full, appends fail with no_space.
