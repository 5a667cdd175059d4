# Prometheus alerting rules for any number of clusters. See prometheus.yml for the job names and labels.
# A critical alert means that updates fail or data is at risk. Handle a warning on the same day.
# "make e2e SUITE=monitoring" tests that each rule fires.
groups:
  - name: arakoon-cluster
    rules:
      # The second line of this rule and of the next excludes the clusters in which a real etcd responds.
      - alert: ArakoonNodeDown
        expr: |
          up{job=~"arakoon.*|(.*-)?etcd"} == 0
            unless on (job, cluster) (etcd_server_has_leader unless on (job, instance) arakoon_build_info)
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is down or cannot be scraped'
          description: 'Next: run arakoon status. If the node responds, check the Targets page of Prometheus for the scrape error.'

      # Also fires when no node of the cluster can be scraped.
      - alert: ArakoonNoMaster
        expr: |
          count by (cluster) (up{job=~"arakoon.*|(.*-)?etcd"}
            unless on (job, cluster) (etcd_server_has_leader unless on (job, instance) arakoon_build_info))
          unless max by (cluster) (arakoon_has_master) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ or $labels.cluster "Arakoon" }} reports a master'
          description: 'Without a master, updates and consistent reads fail. Next: run arakoon status to see which nodes are missing or damaged. See "Loss of a majority" in docs/operations/recovery.md.'

      # The master computes the first metric like arakoon status. It is absent without a master, and if the master cannot
      # query a connected voter. The other lines then count the votes that each voter can reach.
      - alert: ArakoonNoVoteToSpare
        expr: |
          max by (cluster) (arakoon_critical_voters) > 0
            or (min by (cluster) (arakoon_votes_left <= arakoon_votes_needed
                and arakoon_votes_left < ignoring (kind) arakoon_members{kind="voter"}
                and arakoon_votes == 1)
              unless on (cluster) arakoon_critical_voters)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.cluster "Arakoon" }} cannot tolerate another failure'
          description: 'One more failure stops updates, if they have not already stopped. Do not restart any other node. Next: run arakoon status.'

      # A broken link between two followers has no other symptom until the master fails.
      # The peer's name comes from its target's label node, or else from its own metric.
      - alert: ArakoonLinkBroken
        expr: |
          arakoon_peer_connected == 0 and ignoring (peer) arakoon_votes == 1
            and on (cluster, peer) label_replace(
              label_replace(arakoon_build_info and on (job, instance) arakoon_votes == 1, "peer", "$1", "name", "(.+)"),
              "peer", "$1", "node", "(.+)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} cannot connect to {{ $labels.peer }}, which is running'
          description: 'Next: run arakoon status to see which failures the cluster still tolerates, and check the firewall and the route to the messaging port.'

      - alert: ArakoonVoterWithoutVote
        expr: arakoon_alarms{name="vote"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is running but has lost its vote'
          description: 'Its disk is empty, corrupt or restored from an older copy. It regains its vote by itself while the cluster has a master. Next: run arakoon status. If there is no master, see "Loss of a majority" in docs/operations/recovery.md.'

      # A conflict never ends by itself, not even after a restart.
      - alert: ArakoonHistoriesConflict
        expr: max by (cluster) (arakoon_alarms{name="conflict"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Nodes of {{ or $labels.cluster "Arakoon" }} have stopped, because they hold conflicting histories'
          description: 'Disks were restored from older copies, or the cluster was recovered twice. A history without updates stops alone, and otherwise all nodes stay stopped until you choose one. Keep all files. Next: start all members and run arakoon status, which lists each history and the next step. See "Rollback of a majority" in docs/operations/rollback.md.'

      # A rolling restart changes the master at most once per node.
      - alert: ArakoonMasterChangesOften
        expr: sum by (cluster) (increase(arakoon_master_changes_total[15m])) > 7
        labels: {severity: warning}
        annotations:
          summary: 'The master of {{ or $labels.cluster "Arakoon" }} has changed {{ $value | printf "%.0f" }} times in 15 minutes'
          description: 'Common causes are slow disks, packet loss, and machines that pause for most of a lease period. Next: run arakoon status --watch. See "Lease period" in docs/operations/deployment.md.'

      # Lag is measured in time instead of instances, because nodes are scraped at different moments.
      - alert: ArakoonFollowerLags
        expr: |
          arakoon_index{kind="applied"} < on (cluster) group_left ()
            max by (cluster) (arakoon_index{kind="committed"} offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is more than a minute behind'
          description: 'Its local reads are stale. Next: run arakoon status --watch to see whether it is catching up.'

      - alert: ArakoonMemberChangeStuck
        expr: max by (cluster) (arakoon_membership_changing) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A membership change in {{ or $labels.cluster "Arakoon" }} has not completed within an hour'
          description: 'Next: run arakoon status to see why it is blocked. To cancel it, run arakoon member remove NODE.'

  - name: arakoon-node
    rules:
      # The first line detects slow fsyncs that completed. The second detects disk jobs that are stuck.
      - alert: ArakoonDiskSlow
        expr: |
          rate(arakoon_log_fsync_duration_seconds_sum[2m]) / rate(arakoon_log_fsync_duration_seconds_count[2m]) > 0.25
            or max without (name) (arakoon_alarms{name="hanging"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is slow or stalled'
          description: 'Log syncs take more than 250 ms on average, or a disk operation is stuck. Next: run arakoon status {{ $labels.node }}, and check iostat -x and dmesg on its machine.'

      - alert: ArakoonDiskNearlyFull
        expr: arakoon_disk_free_bytes / arakoon_disk_size_bytes < 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} has {{ $value | humanizePercentage }} free'
          description: 'Next: run arakoon status {{ $labels.node }}. See "Full disk" in docs/operations/repair.md.'

      - alert: ArakoonDiskFull
        expr: max without (name) (arakoon_alarms{name=~"disk_low|disk_full"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is out of disk space or inodes'
          description: 'While it is master, it refuses updates that need space. Next: run df -h and df -i on its machine. See "Full disk" in docs/operations/repair.md.'

      - alert: ArakoonSizeLimit
        expr: arakoon_data_bytes / arakoon_max_data_bytes > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The data on {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} has {{ $value | humanizePercentage }} of its size limit'
          description: 'Above the limit, the node refuses updates that add data. Next: run arakoon top and delete keys, or raise max_data_bytes.'

      # The alarm is raised after three failed attempts in a row, and ends when the node needs no snapshot.
      - alert: ArakoonSnapshotFailing
        expr: arakoon_alarms{name="snapshot"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} keeps failing to fetch a snapshot'
          description: 'The node cannot catch up or repair its store without one. Next: run arakoon status {{ $labels.node }}, which shows the cause. See "Catching up from a snapshot" in docs/reference/maintenance-details.md.'

      - alert: ArakoonFileLost
        expr: arakoon_alarms{name="lost_file"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A data file of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} was removed or moved while in use'
          description: 'The node has not been able to write the file again. Its data is lost when the node stops, so do not restart it yet. Next: run arakoon status {{ $labels.node }}.'

      # The repair needs no command, but the disk may be failing, and a damaged store file is kept.
      - alert: ArakoonDamageRepaired
        expr: |
          sum without (file) (increase(arakoon_damage_repairs_total[15m])) > 0
            or (sum without (file) (arakoon_damage_repairs_total) > 0
              unless arakoon_up_since_timestamp_seconds == arakoon_up_since_timestamp_seconds offset 15m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} has repaired a damaged or missing file'
          description: 'Next: check its disk, and read its log for the cause. Remove the kept store file (NAME.db.damaged-N) once all nodes are healthy.'

      # Fires if damage has not been repaired yet, if the log cannot be compressed or truncated, or if
      # the node's digest differs or recently differed from those of the other nodes.
      - alert: ArakoonDataDamaged
        expr: |
          max without (name) (arakoon_alarms{name=~"damaged|log|diverged"}) == 1
            or (arakoon_store_failed_reads_total > 0 unless arakoon_scrub_bytes_total)
            or increase(arakoon_diverged_total[15m]) > 0
            or (arakoon_diverged_total > 0
              unless arakoon_up_since_timestamp_seconds == arakoon_up_since_timestamp_seconds offset 15m)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The data of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} is corrupt or has diverged from the other nodes'
          description: 'The likely cause is a faulty disk or faulty memory. Next: run arakoon status {{ $labels.node }}. See "Damaged store or log" in docs/operations/repair.md.'

      # Fires until an operator acknowledges the incident, even if the node has healed itself since.
      - alert: ArakoonIncident
        expr: arakoon_incidents > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} reports an incident: {{ if eq $labels.kind "writes_lost" }}acknowledged writes may have been lost{{ else if eq $labels.kind "unmerged_history" }}a fenced node may hold writes that the recovered cluster lacks{{ else if eq $labels.kind "archive_ahead" }}the backup archive holds writes that the cluster lacks{{ else }}{{ $labels.kind }}{{ end }}'
          description: 'Next: run arakoon status for details and the names of the files that were kept. After reviewing them, run arakoon node acknowledge {{ or $labels.node "NODE" }}. See "Acknowledge an incident" in docs/operations/repair.md.'

      - alert: ArakoonCertificate
        expr: arakoon_certificate_days_left and ignoring (name) arakoon_alarms{name="certificate"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} expires soon ({{ $value | printf "%.0f" }} days left), or TLS with a peer fails'
          description: 'Next: run arakoon status for details, and arakoon tls renew to renew the certificates. See "Rotate certificates" in docs/operations/security.md.'

      - alert: ArakoonFileDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) arakoon_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} uses {{ $value | humanizePercentage }} of its file descriptors'
          description: 'Next: run ss -tnp on its machine to see which clients are connected, and raise LimitNOFILE or ulimit -n.'

  # These rules are silent unless a node of the cluster has a backup_destination.
  - name: arakoon-backup
    rules:
      # The last two lines detect a master without a destination in a cluster whose other nodes have one.
      - alert: ArakoonBackupFailing
        expr: |
          arakoon_backup_problem == 1
            or arakoon_backup_lag_seconds > 30
            or (arakoon_is_master == 1 unless arakoon_backup_interval_seconds)
              and on (cluster) arakoon_backup_interval_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Continuous backup is failing or behind on {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }}'
          description: 'While this node is master, recent updates may not be restorable. Next: run arakoon status on its machine, which shows the cause and the restorable time range. See "Repair a failing backup" in docs/operations/backup.md.'

      # Only the master reports the verification, so the rule also fires if it reports none at all.
      - alert: ArakoonBackupOverdue
        expr: |
          max by (cluster) (arakoon_backup_interval_seconds)
            unless time() - max by (cluster) (arakoon_backup_last_verified_timestamp_seconds)
              < 1.25 * max by (cluster) (arakoon_backup_interval_seconds)
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.cluster "Arakoon" }} has no recent verified backup'
          description: 'A full backup is due every {{ $value | humanizeDuration }}. {{ with printf "arakoon_backup_last_verified_timestamp_seconds{cluster=%q}" $labels.cluster | query }}The last verification was at {{ . | first | value | humanizeTimestamp }}. {{ end }}{{ with printf "arakoon_backup_restorable_from_timestamp_seconds{cluster=%q}" $labels.cluster | query }}The newest restorable range is from {{ . | first | value | humanizeTimestamp }}{{ end }}{{ with printf "arakoon_backup_restorable_to_timestamp_seconds{cluster=%q}" $labels.cluster | query }} to {{ . | first | value | humanizeTimestamp }}. {{ end }}Next: run arakoon status for the cause, and then arakoon backup create.'

  - name: arakoon-clients
    rules:
      # Such a request fails every time, although the node passes all health checks.
      - alert: ArakoonMessageTooLarge
        expr: sum without (pool) (increase(arakoon_admission_refusals_total{pool=~"large_requests|large_responses"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} refused a request or response that does not fit in its memory'
          description: 'Its log names the client. Next: give the node more memory, or make the client request less data at a time. See "Memory" in docs/operations/deployment.md.'

      - alert: ArakoonUpdateResponsesDropped
        expr: sum by (cluster) (increase(arakoon_admission_refusals_total{pool="update_responses"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.cluster "Arakoon" }} had no memory for the responses to executed updates'
          description: 'etcd clients lose such responses, and native clients are disconnected if it persists. Next: search the logs of the nodes for "dropped the response" and "unread responses", which name the client.'

      # One stall is normal when the machine of a client fails.
      - alert: ArakoonTransfersStalled
        expr: sum without (pool) (increase(arakoon_admission_stalls_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} keeps ending transfers of clients that are too slow'
          description: 'Each such transfer delays other clients by 10 s. Next: search its log for "stalled", which names the client, and check the network and load of that client.'

      - alert: ArakoonClientsWaiting
        expr: sum without (pool) (arakoon_admission_waiting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Clients of {{ or $labels.node $labels.instance }} of {{ or $labels.cluster "Arakoon" }} are constantly waiting for memory or CPU time'
          description: 'Next: check which pool of arakoon_admission_waiting is above 0. See "Client admission" in docs/reference/monitoring-details.md.'
