# Alert rules for Prometheus, for any number of clusters; prometheus.yml shows the labels that they need.
# critical: updates fail or data is at risk. warning: look at it today.
# Headings in quotes are those of docs/operations.md. "make e2e SUITE=monitoring" makes each rule fire.
groups:
  - name: arakoon-cluster
    rules:
      - alert: ArakoonNodeDown
        expr: up{job=~"arakoon.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} is down, or refuses Prometheus'
          description: 'Next: arakoon status. If the node answers there, the targets page of Prometheus says why the scrape fails.'

      # Also fires when no node of the cluster can be scraped.
      - alert: ArakoonNoMaster
        expr: count by (cluster) (up{job=~"arakoon.*"}) unless max by (cluster) (arakoon_has_master) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ $labels.cluster }} reports a master'
          description: 'Without a master, updates and consistent reads fail. Next: arakoon status says which nodes are missing.'

      # One or two voters never have a vote to spare: the second line keeps them silent while all vote.
      - alert: ArakoonNoVoteToSpare
        expr: |
          min by (cluster) (arakoon_votes_left <= arakoon_votes_needed
            and arakoon_votes_left < ignoring (kind) arakoon_members{kind="voter"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} has no vote to spare: {{ $value }} left'
          description: 'One more failure stops updates, if they have not stopped yet. Restart no other node. Next: arakoon member ls'

      - alert: ArakoonVoterWithoutVote
        expr: arakoon_alarms{name="vote"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} runs, but has lost its vote'
          description: 'Its disk is new, damaged or an older copy. Next: arakoon member ls says what it waits for; see "Replace a failed disk" in docs/operations/membership.md.'

      # A rolling restart changes the master once per node at most.
      - alert: ArakoonMasterChangesOften
        expr: sum by (cluster) (increase(arakoon_master_changes_total[15m])) > 7
        labels: {severity: warning}
        annotations:
          summary: 'The master of {{ $labels.cluster }} has changed {{ $value | printf "%.0f" }} times in 15 minutes'
          description: 'Usual causes are slow disks, lost packets and a short lease_period. Next: arakoon node status --watch'

      # In time, not in instances: nodes are scraped at different moments.
      - alert: ArakoonFollowerLags
        expr: |
          arakoon_index{kind="applied"} < on (cluster) group_left ()
            max by (cluster) (arakoon_index{kind="committed"} offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} is more than a minute behind'
          description: 'Its local reads are stale. Next: arakoon node status --watch shows whether it catches up.'

      - alert: ArakoonMemberChangeStuck
        expr: max by (cluster) (arakoon_membership_changing) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A change of the members of {{ $labels.cluster }} has not ended within an hour'
          description: 'Next: arakoon member ls says what it waits for; arakoon member remove NODE takes it back.'

  - name: arakoon-node
    rules:
      # The first line is about syncs that have ended, the second about work that has not.
      - alert: ArakoonDiskSlow
        expr: |
          rate(arakoon_log_fsync_duration_seconds_sum[2m]) / rate(arakoon_log_fsync_duration_seconds_count[2m]) > 0.25
            or max without (name) (arakoon_alarms{name="hanging"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.node }} of {{ $labels.cluster }} is slow or hangs'
          description: 'Syncs take more than 250 ms on average, or do not end. Next: arakoon node health {{ $labels.node }}, and iostat -x and dmesg on its machine.'

      - alert: ArakoonDiskNearlyFull
        expr: arakoon_disk_free_bytes / arakoon_disk_size_bytes < 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.node }} of {{ $labels.cluster }} has {{ $value | humanizePercentage }} free'
          description: 'Next: arakoon node status {{ $labels.node }}; see "Full disk" in docs/operations/recovery.md.'

      - alert: ArakoonDiskFull
        expr: max without (name) (arakoon_alarms{name=~"disk_low|disk_full"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} is out of disk space or inodes'
          description: 'As master it refuses updates that need room. Next: df -h and df -i on its machine; see "Full disk" in docs/operations/recovery.md.'

      - alert: ArakoonFileLost
        expr: arakoon_alarms{name="lost_file"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A file was removed or moved from under {{ $labels.node }} of {{ $labels.cluster }}'
          description: 'What it writes is lost when it stops, so do not restart it yet. Next: arakoon node health {{ $labels.node }} names the file.'

      # A damaged page was read; the log is damaged or can't be compressed or cut; the digests differ, or did.
      - alert: ArakoonDataDamaged
        expr: |
          arakoon_store_failed_reads_total > 0
            or max without (name) (arakoon_alarms{name=~"log|diverged"}) == 1
            or increase(arakoon_diverged_total[15m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The data of {{ $labels.node }} of {{ $labels.cluster }} is damaged, or differed from that of the others'
          description: 'Suspect its disk and its memory. Next: arakoon node status {{ $labels.node }}; see "Damaged store or log" in docs/operations/recovery.md.'

      - alert: ArakoonCertificate
        expr: arakoon_certificate_days_left and ignoring (name) arakoon_alarms{name="certificate"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.node }} of {{ $labels.cluster }} expires soon ({{ $value | printf "%.0f" }} days left), or TLS with a peer fails'
          description: 'Next: arakoon status says which; arakoon tls renew makes new ones. See "Rotate certificates" in docs/operations/security.md.'

      - alert: ArakoonFileDescriptors
        expr: process_open_fds{job=~"arakoon.*"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its file descriptors'
          description: 'Next: ss -tnp on its machine shows which clients hold them; raise LimitNOFILE or ulimit -n.'
