# One group for one cluster: `job` names it. What to do about each alert is in docs/operating/, at the page and heading that `runbook` names.
# critical: people cannot book, or one more failure stops them. warning: look at it today.
groups:
  - name: deskraft
    rules:
      - alert: DeskraftNoLeader
        expr: sum by (job) (deskraft_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: users cannot book"
          runbook: "runbook.md#no-majority-is-left"
      - alert: DeskraftNodeDown
        expr: up{job=~".*deskraft.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: "runbook.md#a-node-died"
      - alert: DeskraftMemberUnreachable
        expr: min by (job, member) (deskraft_peer_reachable) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A node cannot reach {{ $labels.member }}"
          runbook: "runbook.md#a-node-died"
      - alert: DeskraftNodesDisagree
        expr: max by (job) (deskraft_cluster_inconsistent) == 1
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} disagree about the state, and no side has a majority"
          runbook: "runbook.md#nodes-disagree"
      # These two alerts take the leader's verdict, because a node that is cut off sees the others as down.
      - alert: DeskraftNoSpareNode
        expr: max by (job) (deskraft_cluster_may_fail and deskraft_leader == 1 unless deskraft_cluster_inconsistent == 1) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "One more failure can stop {{ $labels.job }}; deskraft cluster status says why"
          runbook: "runbook.md#no-node-may-fail"
      - alert: DeskraftDegraded
        expr: max by (job) (deskraft_cluster_healthy and deskraft_leader == 1) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is degraded; deskraft cluster status says why"
          runbook: "monitoring.md#the-verdict"
      - alert: DeskraftTimeAhead
        expr: max by (job) (deskraft_cluster_clock_ahead_seconds) >= 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The time of {{ $labels.job }} is {{ $value | humanizeDuration }} ahead of the clocks, so earlier slots count as past: wait that long, or restore a backup from before the jump"
          runbook: "runbook.md#a-clock-is-wrong"
      - alert: DeskraftNoRoom
        expr: max by (job) (deskraft_no_room) == 1
        labels: {severity: critical}
        annotations:
          summary: "The disks of {{ $labels.job }} are nearly full: new bookings are refused"
          runbook: "runbook.md#the-disks-are-nearly-full"
      - alert: DeskraftDiskLow
        expr: deskraft_disk_low == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is below its disk reserve"
          runbook: "runbook.md#the-disks-are-nearly-full"
      - alert: DeskraftArchiveDamaged
        expr: deskraft_archive_damaged_segments > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot get an intact copy of an archive file"
          runbook: "runbook.md#no-node-has-an-intact-segment"
      - alert: DeskraftSnapshotsBlocked
        expr: deskraft_archive_blocks_snapshots == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} writes no snapshots: the last file of its archive is damaged"
          runbook: "runbook.md#no-node-has-an-intact-segment"
      - alert: DeskraftDiskFullSoon
        expr: predict_linear(deskraft_disk_free_bytes[6h], 7 * 86400) < deskraft_disk_reserve_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will fall below its disk reserve within a week"
          runbook: "runbook.md#the-disks-are-nearly-full"
      - alert: DeskraftBackupOld
        expr: time() - max by (job) (deskraft_backup_timestamp_seconds) > 2 * max by (job) (deskraft_backup_every_seconds > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No backup of {{ $labels.job }} has been made for twice the interval"
          runbook: "runbook/backup-old.md"
      - alert: DeskraftBackupFails
        expr: deskraft_backup_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Backups fail on {{ $labels.instance }}; deskraft cluster doctor says why"
          runbook: "runbook/backup-old.md"
      - alert: DeskraftCertificateEnds
        expr: deskraft_certificate_ends_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.setting }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: "runbook.md#a-certificate-expires"
      - alert: DeskraftMemberSlow
        expr: max by (job, member) (deskraft_peer_lag_entries) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} lacks {{ $value | humanize }} committed entries"
          runbook: "runbook.md#a-node-is-slow"
      - alert: DeskraftSlowDisk
        expr: rate(deskraft_journal_sync_seconds_total[5m]) / rate(deskraft_journal_syncs_total[5m]) > 0.02
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of {{ $labels.instance }} take {{ $value | humanizeDuration }}: each booking waits for one"
          runbook: "runbook.md#a-node-is-slow"
      - alert: DeskraftClockOff
        expr: abs(deskraft_clock_skew_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off; at 5 s it may not lead"
          runbook: "runbook.md#a-clock-is-wrong"
      - alert: DeskraftLeaderChangesOften
        expr: max by (job) (increase(deskraft_leader_changes_total[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value | humanize }} times in half an hour"
          runbook: "monitoring.md#alerts"
      - alert: DeskraftHeldUp
        expr: 1 - sum by (job, instance) (rate(deskraft_loop_lag_seconds_bucket{le="0.2"}[5m])) / sum by (job, instance) (rate(deskraft_loop_lag_seconds_count[5m])) > 0.001
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} repeatedly stalls for more than 0.2 s: the machine is overloaded"
          runbook: "runbook.md#a-node-is-slow"
      - alert: DeskraftLagsBehind
        expr: deskraft_commit_index - deskraft_applied_index > 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanize }} entries behind the commit index"
          runbook: "runbook.md#a-node-is-slow"
      - alert: DeskraftRequestsFail
        expr: sum by (job) (rate(deskraft_http_requests_total{status=~"5.."}[5m])) / sum by (job) (rate(deskraft_http_requests_total[5m])) > 0.01
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail"
          runbook: "monitoring.md#alerts"
      - alert: DeskraftSinkTroubled
        expr: max by (job, sink) (deskraft_outbox_troubled) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.sink }} does not accept its events; deskraft sink show {{ $labels.sink }} says why"
          runbook: "monitoring.md#alerts"
      - alert: DeskraftSinkDisabled
        expr: max by (job, sink) (deskraft_outbox_disabled) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.sink }} is disabled, because its receiver is gone; repair it, then run deskraft sink resume {{ $labels.sink }}"
          runbook: "monitoring.md#alerts"
      # Users choose the recipients of emails and browser notifications, so some always fail.
      # Those dead letters count only for an hour, or the first would hide all later ones.
      - alert: DeskraftSinkDeadLetters
        expr: |
          (
            max by (job, sink) (deskraft_outbox_dead_letters{kind!~"mail|push"}) > 0
            or max by (job, sink) (deskraft_outbox_dead_letters)
              > min_over_time(max by (job, sink) (deskraft_outbox_dead_letters)[1h:1m])
          ) unless max by (job, sink) (deskraft_outbox_active) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Events for {{ $labels.sink }} were given up; deskraft sink letters {{ $labels.sink }} says why"
          runbook: "monitoring.md#alerts"
      - alert: DeskraftSinkMissedEvents
        expr: max by (job, sink) (increase(deskraft_outbox_missed_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.sink }} was down for too long, and {{ $value | humanize }} events will never reach it"
          runbook: "monitoring.md#alerts"
