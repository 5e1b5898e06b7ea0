# Alerting rules for Prometheus: see monitoring.md#alerts. Each cluster is one job, whose name begins with "synod".
groups:
  - name: synod-nodes
    rules:
      - alert: SynodReplicasDiffer
        expr: synod_divergences > 0
        labels: { severity: critical }
        annotations:
          summary: Replicas hold different data, says {{ $labels.instance }}.
          description: Find the cause before you restart a node (docs/monitoring.md#replicas-differ).
      - alert: SynodNoLeader
        expr: |
          max by (job) (synod_leader_known) == 0
          or max by (job) (up{job=~"synod.*"}) == 0
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} knows a leader, so writes and current reads fail.
          description: >-
            Bring a majority back. A primary/backup group may also wait for one server, or for its view service.
      - alert: SynodNodeCutOff
        expr: synod_leader_known == 0 and on (job) max by (job) (synod_leader_known) == 1
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} knows no leader, but others do.
          description: Check its network, certificate and secret, and its clock against the certificates' dates.
      - alert: SynodNodeDown
        expr: up{job=~"synod.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is down or out of reach, so none of its alerts can fire.
          description: Read the last line of its log.
      - alert: SynodWarnings
        expr: synod_warnings > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has warnings.
          description: Read synod status.
      - alert: SynodNoVote
        expr: synod_votes == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has no vote.
          description: It started on a new disk, and waits to hear from all others. Start them.
      - alert: SynodLeaderChanges
        expr: sum by (job) (changes(synod_leads[5m])) > 8
        labels: { severity: warning }
        annotations:
          summary: The leader of {{ $labels.job }} changes often.
          description: >-
            Look for pauses of disk, CPU or memory. On a slow network, raise the election timeouts of all nodes.
      - alert: SynodSlowApply
        expr: synod_log_decided - synod_log_applied > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The services of {{ $labels.instance }} are slower than the log.
          description: Give the node more CPU.
      - alert: SynodNodeBehind
        expr: max by (job) (synod_log_decided offset 2m) - on (job) group_right () synod_log_decided > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} lacks slots that were decided two minutes ago.
          description: Check its disk and network.
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(synod_sync_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Syncs of {{ $labels.instance }} take over 100 ms.
          description: Each write waits for a majority of disks. Use a faster disk.
      - alert: SynodPeerDisconnected
        expr: synod_network_connected == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is not connected to {{ $labels.peer }}.
          description: Check that peer, and the network between them.
      # Members refuse each other briefly after a restore, or when a disk is replaced.
      - alert: SynodMembersRefused
        expr: increase(synod_network_refused_total{why="WrongMembers"}[3m]) > 0
        for: 8m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} and a peer keep refusing each other.
          description: Their members, disks or versions do not fit. The log names the cure.
      - alert: SynodPeersRefused
        expr: increase(synod_network_refused_total{why!="WrongMembers"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} refuses peers ({{ $labels.why }}).
          description: A stranger tries to connect, or a node with old settings. The log has the address.
      - alert: SynodPeerOverflow
        expr: increase(synod_network_dropped_total{why="Overflow"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} drops messages for a peer that cannot keep up.
          description: Check that peer's CPU, disk and network.
      - alert: SynodClientsRefused
        expr: increase(synod_clients_refused_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} refuses clients ({{ $labels.why }}).
          description: They are too many or too fast, or use a wrong token or host name.
      - alert: SynodMemoryNearlyFull
        expr: synod_memory_kept_bytes / (synod_memory_most_bytes > 0) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The memory of {{ $labels.instance }} is over 80 % full. At 100 %, writes are refused.
          description: Delete data, or give all nodes more memory (docs/limits.md#memory).
      - alert: SynodDiskNearlyFull
        expr: synod_disk_bytes / (synod_disk_most_bytes > 0) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} is over 80 % full. At 100 %, writes are refused.
          description: Delete data, or enlarge the disk (docs/limits.md#disk).
      - alert: SynodQuotaNearlyUsed
        expr: |
          synod_table_weight{service="KeyValue",table="state.entries"} / ignoring (service, table) synod_quota > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The key-value store has used over 80 % of its quota.
          description: Delete keys, or raise the quota (docs/limits.md#the-key-value-store).
      - alert: SynodOldTransaction
        expr: synod_oldest_transaction_seconds > 60
        labels: { severity: warning }
        annotations:
          summary: A transaction waits for another cluster, and may hold locks.
          description: Run synod transactions to see why.
      - alert: SynodServiceDefects
        expr: increase(sum without (where) (synod_service_defects_total)[5m:15s]) > 0
        labels: { severity: warning }
        annotations:
          summary: A service on {{ $labels.instance }} has thrown, or broken a rule.
          description: The node's log has the defect. Fix the service.
      - alert: SynodRoleRestarts
        expr: increase(synod_role_restarts_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A replica on {{ $labels.instance }} crashed, and restarted from its disk.
          description: Report the bug with the log line.

  # These counters appear with their first event, which increase() misses. So a new series alerts too.
  - name: synod-work
    rules:
      - alert: SynodWorkflowBacklog
        expr: max by (job, workflow) (synod_workflow_executions{state="ready"}) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Executions of {{ $labels.workflow }} come faster than they are done.
          description: Add runners.
      - alert: SynodQueueBacklog
        expr: max by (job, queue) (synod_queue_jobs{state="ready"}) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Jobs of {{ $labels.queue }} come faster than they are done.
          description: Add workers.
      - alert: SynodWorkflowNotTaken
        expr: max by (job, workflow) (synod_workflow_oldest_seconds{state="ready"}) > 300
        labels: { severity: warning }
        annotations:
          summary: Nobody takes the executions of {{ $labels.workflow }}.
          description: Check that a process runs this workflow.
      - alert: SynodQueueNotTaken
        expr: max by (job, queue) (synod_queue_oldest_seconds) > 300
        labels: { severity: warning }
        annotations:
          summary: Nobody takes the jobs of {{ $labels.queue }}.
          description: Check that a process works on this queue.
      - alert: SynodWorkflowRetrying
        expr: max by (job, workflow) (synod_workflow_oldest_seconds{state="retrying"}) > 600
        labels: { severity: warning }
        annotations:
          summary: An execution of {{ $labels.workflow }} keeps being retried, or all its runners are gone.
          description: Run synod workflows list to see why.
      - alert: SynodWorkflowStuck
        expr: max by (job, workflow) (synod_workflow_executions{state="stuck"}) > 0
        labels: { severity: warning }
        annotations:
          summary: Executions of {{ $labels.workflow }} were set aside, and their callers wait.
          description: Retry or cancel them.
      - alert: SynodJobsFailed
        expr: max by (job, queue) (synod_queue_jobs{state="failed"}) > 0
        labels: { severity: warning }
        annotations:
          summary: Jobs of {{ $labels.queue }} have used up their attempts, or were cancelled.
          description: Retry or purge them.
      - alert: SynodActorMessagesFaulty
        expr: max by (job, actor) (synod_actor_faulty_messages) > 0
        labels: { severity: warning }
        annotations:
          summary: Messages, timers or jobs of {{ $labels.actor }} are stuck, or have failed.
          description: Run synod messages list to see why.
      - alert: SynodActorMessagesWaiting
        # A busy partition always has some under way, but their number also falls.
        expr: |
          min by (job, actor) (min_over_time(synod_actor_outgoing_messages[5m])) > 1000
          or min by (job, actor) (synod_actor_outgoing_messages) > 0
          and max by (job, actor) (resets(synod_actor_outgoing_messages[5m])) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Messages of {{ $labels.actor }} wait for another partition.
          description: Run synod partitions to see which one is missing. The log of this partition's leader says why.
      - alert: SynodWorkflowFailures
        expr: |
          increase(synod_workflow_failures_total[5m]) > 0
          or (synod_workflow_failures_total unless synod_workflow_failures_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: Executions of {{ $labels.workflow }} fail or become stuck.
          description: Run synod workflows list to see the errors.
      - alert: SynodQueueFailures
        expr: |
          increase(synod_queue_failures_total[5m]) > 0
          or (synod_queue_failures_total unless synod_queue_failures_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: Attempts at jobs of {{ $labels.queue }} fail.
          description: Run synod queues list to see the errors.
      - alert: SynodWorkflowLeaseLost
        expr: |
          increase(synod_workflow_lost_leases_total[5m]) > 0
          or (synod_workflow_lost_leases_total unless synod_workflow_lost_leases_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: A runner of {{ $labels.workflow }} lost its lease.
          description: A process died or stalled, so its work may run twice. If it was alive, raise its lease.
      - alert: SynodQueueLeaseLost
        expr: |
          increase(synod_queue_lost_leases_total[5m]) > 0
          or (synod_queue_lost_leases_total unless synod_queue_lost_leases_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: A worker of {{ $labels.queue }} lost its lease.
          description: A process died or stalled, so its work may run twice. If it was alive, raise its lease.
      - alert: SynodShardLockLost
        expr: |
          increase(synod_shard_lost_locks_total[5m]) > 0
          or (synod_shard_lost_locks_total unless synod_shard_lost_locks_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: A runner of Effect Cluster lost the lock of a shard.
          description: Find out why its process died or stalled.
      - alert: SynodCircuitLeaseLost
        expr: |
          increase(synod_circuit_lost_leases_total[5m]) > 0
          or (synod_circuit_lost_leases_total unless synod_circuit_lost_leases_total offset 5m)
        labels: { severity: warning }
        annotations:
          summary: The probe of a circuit breaker lost its lease.
          description: A process died or stalled, so its work may run twice. If it was alive, raise its lease.
  - name: synod-backups
    rules:
      - alert: SynodBackupLags
        expr: |
          min by (job, archive) (synod_backup_lag_seconds) > 60
          or (count by (job) (last_over_time(synod_backup_lag_seconds[7d])) unless on (job) synod_backup_lag_seconds)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A continuous backup of {{ $labels.job }} is behind, or has stopped.
          description: Read the output of synod backup --follow, or start it again before it misses writes.
      - alert: SynodBackupGap
        expr: max by (job, archive) (synod_backup_gaps - min_over_time(synod_backup_gaps[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: A continuous backup of {{ $labels.job }} has a new gap.
          description: Run synod backup verify to see which times cannot be restored.
