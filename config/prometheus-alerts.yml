# Alert rules for Prometheus: docs/operate/monitoring.md. Use one job per cluster, with "ottla" in its name.
#
# increase() misses an event that comes before a counter's first scrape or in a gap. The rules for rare events therefore
# also compare the counter with its last value before the window, unless the process is younger than the window. If
# there is no such value, they compare it with 0, unless the process is over two hours old and only Prometheus is new.
groups:
  - name: ottla
    rules:
      - alert: OttlaNodeDown
        expr: up{job=~".*ottla.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            Prometheus cannot scrape {{ $labels.instance }}.
          description: >-
            Read the end of the node's log and start it again. If it runs, check http.listener, http.token and the
            network. Do not stop another node until this one is back.

      # A Pending pod has no address, so it has no `up` series at all.
      - alert: OttlaClusterMissing
        expr: >-
          group by (job) (last_over_time(up{job=~".*ottla.*"}[1d])) unless on (job) up{job=~".*ottla.*"}
          or absent_over_time(up{job=~".*ottla.*"}[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            Prometheus finds no node of {{ or $labels.job "any Ottla cluster" }}.
          description: >-
            On Kubernetes, `kubectl describe pod` says why a pod is Pending. If the nodes run, check the service
            discovery of Prometheus. If you have removed or renamed the cluster, silence this alert for a day.

      # A broker is fenced, and the cluster has more brokers than targets. Dedicated controllers do not count.
      - alert: OttlaNodeMissing
        expr: >-
          max by (job) ((kafka_controller_kafkacontroller_fencedbrokercount > 0) +
          kafka_controller_kafkacontroller_activebrokercount and on (job, instance)
          kafka_controller_kafkacontroller_activecontrollercount == 1)
          > sum by (job) (0 * kafka_controller_kafkacontroller_activecontrollercount unless on (job, instance)
          kafka_server_replicamanager_underreplicatedpartitions or on (job, instance) 0 * up{job=~".*ottla.*"} + 1)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            A broker of {{ $labels.job }} is down, and Prometheus has no target for it.
          description: >-
            On Kubernetes, `kubectl describe pod` says why a pod is Pending. Do not stop another node until this one is
            back. If it is gone for good, run `ottla cluster remove` with its id.

      - alert: OttlaAlertsDisabled
        expr: count by (job) (ottla_metrics_names_hidden == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $value }} secured nodes of {{ $labels.job }} lack http.token, so the alerts for consumer lag, backups,
            restores and mirrors do not work.
          description: >-
            Without a token, these nodes hide all series that name a topic or a group. Set http.token on each node, and
            give it to Prometheus with `authorization` in the job. Until then, do not rely on OttlaConsumerGroupBehind,
            OttlaBackupOld, OttlaScheduledBackupMissing, OttlaRestoreUnfinished, OttlaMirrorDown, OttlaMirrorBehind,
            OttlaMirrorPartitionsStopped, OttlaMirrorProblems and OttlaPromotionUnfinished.

      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} runs but is not ready.
          description: >-
            http://{{ $labels.instance }}/readyz gives the reason. Let a node finish loading its logs: a restart begins
            the recovery again.

      # Controllers that are gone or still starting report nothing. Ready brokers with Kafka's controllers are left out.
      - alert: OttlaNoActiveController
        expr: >-
          (group by (job) (last_over_time(kafka_controller_kafkacontroller_activecontrollercount[1d]))
          and on (job) up == 1 or max by (job) (ottla_ready) == 0)
          unless on (job) kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.job }} has no active controller, so failed leaders are not replaced and topics cannot change.
          description: >-
            Start a majority of the controllers with their data directories, and check that they reach each other on
            their controller listeners. Do not format or delete their directories.

      - alert: OttlaBrokerFenced
        expr: >-
          max by (job) (kafka_controller_kafkacontroller_fencedbrokercount and on (job, instance)
          kafka_controller_kafkacontroller_activecontrollercount == 1) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $value }} brokers of {{ $labels.job }} are registered but do not serve clients.
          description: >-
            Start the broker, or repair its connection to the controllers. If it is gone for good, run
            `ottla cluster remove` with its id.

      # The average also catches a broker that is demoted and readmitted again and again.
      - alert: OttlaBrokerDemoted
        expr: >-
          max by (job, broker) (avg_over_time(ottla_broker_demoted[5m]) and on (job, instance)
          kafka_controller_kafkacontroller_activecontrollercount == 1) > 0.2
        labels: { severity: warning }
        annotations:
          summary: >-
            Broker {{ $labels.broker }} of {{ $labels.job }} was demoted as sick for over one of the last five minutes.
          description: >-
            Run "ottla doctor", which shows the evidence. Check that broker's disks, and its network to the other
            brokers. Do not stop another node until it is back in sync.

      - alert: OttlaPartitionsOffline
        expr: >-
          max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount and on (job, instance)
          kafka_controller_kafkacontroller_activecontrollercount == 1) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value }} partitions of {{ $labels.job }} have no leader. Nobody can write or read them.
          description: >-
            `ottla topics describe --unhealthy` names the partitions. Start the brokers that have their replicas. Use an unclean
            election only if those disks are lost, because it drops records.

      - alert: OttlaPartitionsUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value }} partitions on {{ $labels.instance }} refuse writes with acks=all.
          description: >-
            Start the missing brokers; `ottla topics describe --unhealthy` names the partitions. If all brokers run,
            use "ottla doctor". A lower min.insync.replicas allows
            writes again, but one more failure then loses records.

      - alert: OttlaPartitionsUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $value }} partitions on {{ $labels.instance }} have replicas that are not in sync.
          description: >-
            Pause restarts. Start the missing broker. If all brokers run, find the slow one by
            kafka_server_replicafetchermanager_maxlag, and check its disk, its network and
            follower.replication.throttled.rate.

      - alert: OttlaUncleanLeaderElection
        expr: >-
          count by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) > 0 or
          (kafka_controller_controllerstats_uncleanleaderelections_total > 0) != (
          last_over_time(kafka_controller_controllerstats_uncleanleaderelections_total[1d] offset 15m)
          unless on (job, instance) time() - process_start_time_seconds < 15 * 60
          or 0 * kafka_controller_controllerstats_uncleanleaderelections_total
          unless on (job, instance) time() - process_start_time_seconds > 7200))
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} elected a leader that may lack acknowledged records.
          description: >-
            Search the log of the active controller for "records may be lost", and tell the owners of these topics. If it
            says "elected the last known leader" instead, records are missing only if that node lost unsynced writes
            or its files were changed. Keep unclean.leader.election.enable off, and use three replicas with
            min.insync.replicas=2.

      - alert: OttlaRecordsSetAside
        expr: ottla_set_aside_bytes{kind="loss"} > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }} had to drop records that may exist nowhere else, and has set them aside.
          description: >-
            On that machine, run "ottla set-aside list {{ $labels.directory }}". Export the records that you need.
            Then delete them there, which ends this alert.

      - alert: OttlaSetAsideRecordsDeleted
        expr: >-
          increase(ottla_set_aside_given_up_total[60m]) > 0 or
          (ottla_set_aside_given_up_total > 0) != (
          last_over_time(ottla_set_aside_given_up_total[1d] offset 60m)
          unless on (job, instance) time() - process_start_time_seconds < 60 * 60
          or 0 * ottla_set_aside_given_up_total
          unless on (job, instance) time() - process_start_time_seconds > 7200)
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has deleted records that it had set aside.
          description: >-
            Search its log for "that were set aside", which names the partitions and the limit. Another replica may
            still have its copy, so export that one now.

      - alert: OttlaRecordsDamaged
        expr: ottla_unrepairable_replicas > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }} has damaged records that no running replica has intact, so consumers stop there.
          description: >-
            Run "ottla doctor", which names the offsets. Start the replicas that are down. If none has the records, drop
            them with "ottla cluster give-up-damaged".

      - alert: OttlaReplicaDamaged
        expr: ottla_damaged_replicas > ottla_unrepairable_replicas
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has had damaged replicas for 15 minutes.
          description: >-
            Run "ottla doctor", which names the partitions. A repair needs another replica, and room for a segment.

      - alert: OttlaReplicaRepaired
        expr: >-
          increase(ottla_replica_repairs_total[60m]) > 0 or
          (ottla_replica_repairs_total > 0) != (
          last_over_time(ottla_replica_repairs_total[1d] offset 60m)
          unless on (job, instance) time() - process_start_time_seconds < 60 * 60
          or 0 * ottla_replica_repairs_total
          unless on (job, instance) time() - process_start_time_seconds > 7200)
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has repaired a damaged replica. Its disk may be failing.
          description: >-
            Run "ottla doctor" for the cause, and "ottla cluster scrub" to look for more damage. Check the kernel log and
            the clean-up jobs of that machine.

      - alert: OttlaClockSkew
        expr: abs(ottla_clock_skew_seconds) > 60 or ottla_expiry_suspended == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The other brokers do not confirm the clock of {{ $labels.instance }}.
          description: >-
            Synchronize the clocks of all nodes with NTP, and start the brokers that are down. While
            ottla_expiry_suspended is 1, the broker deletes nothing by time.

      - alert: OttlaLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value }} log directories of {{ $labels.instance }} have failed.
          description: >-
            The node's log names the directory and the error. Free, repair or replace the disk, then restart the node.

      - alert: OttlaLogDirectoryStalled
        expr: >-
          ottla_log_directory_state == 2 or increase(ottla_log_directory_stalls_total[5m]) > 0 or
          (ottla_log_directory_stalls_total > 0) != (
          last_over_time(ottla_log_directory_stalls_total[1d] offset 5m)
          unless on (job, instance) time() - process_start_time_seconds < 5 * 60
          or 0 * ottla_log_directory_stalls_total
          unless on (job, instance) time() - process_start_time_seconds > 7200)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} is stalled, or was recently.
          description: >-
            Check the volume and the kernel log of the machine. Other brokers take over the partitions that have another
            in-sync replica, and hand them back when the disk has recovered. A restart does not help.

      - alert: OttlaLogDirectorySlow
        expr: avg_over_time(ottla_log_directory_state[10m]) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} is slow most of the time.
          description: >-
            ottla_log_directory_io_seconds_bucket shows which operations wait. Give the volume more throughput and IOPS, move
            partitions to other disks, or throttle reassignments and consumers of old records.

      - alert: OttlaUncleanablePartitions
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} cannot compact some partitions in {{ $labels.logDirectory }}, so they grow.
          description: >-
            Run "ottla doctor", which names the partitions and the cause. Compaction resumes when the cause is gone.

      - alert: OttlaDiskAlmostFull
        expr: ottla_log_directory_free_bytes / ottla_log_directory_capacity_bytes < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free space. A full
            directory goes offline.
          description: >-
            Enlarge the volume, or lower retention.ms or retention.bytes of the largest topics (kafka_log_log_size); for
            tiered topics, the local retention. Do not delete segment files by hand.

      - alert: OttlaUploadBehind
        expr: ottla_remote_copy_lag_seconds{topic=""} > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            A segment on {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for its upload. All its replicas
            keep it until then.
          description: >-
            `ottla doctor` names the partitions and the last error. An open transaction holds segments back too. If the
            store is only slow, raise remote.log.manager.copy.max.bytes.per.second or
            remote.log.manager.copier.thread.pool.size.

      # The backlog is larger than the free space, or grows fast enough to use it up within six hours. The last line
      # leaves out segments that wait on purpose (remote.copy.lag.ms), and a single upload in progress.
      - alert: OttlaUploadBacklogFillsDisk
        expr: >-
          (ottla_log_directory_upload_backlog_bytes > ottla_log_directory_free_bytes or
          ottla_log_directory_upload_backlog_bytes > 0 and
          deriv(ottla_log_directory_upload_backlog_bytes[30m]) * 6 * 3600 > ottla_log_directory_free_bytes)
          and on (job) max by (job) (ottla_remote_copy_lag_seconds{topic=""}) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value | humanize1024 }}B in {{ $labels.directory }} on {{ $labels.instance }} wait for their upload, and
            will fill the disk.
          description: >-
            Repair the store or speed the uploads up; `ottla doctor` has the cause. To gain time, enlarge the volume or
            slow the producers down with a quota. A shorter local retention frees only what is uploaded already.

      - alert: OttlaStoreFailing
        expr: ottla_remote_failing_partitions{topic=""} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Uploads or deletions of {{ $value }} partitions on {{ $labels.instance }} fail.
          description: >-
            `ottla doctor` and the node's log have the error. Check that the store is reachable and has room, and that the
            credentials are valid and may write and delete. The node keeps the segments and tries again by itself.

      - alert: OttlaRemoteReadsFailing
        expr: >-
          rate(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic=""}[5m]) /
          rate(kafka_server_brokertopicmetrics_remotefetchrequests_total{topic=""}[5m]) > 0.01
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the reads from the object store fail on {{ $labels.instance }}.
          description: >-
            The node's log names the object and the error. If objects are missing, check that all nodes have the same
            bucket or shared folder, and that no lifecycle rule deletes or archives objects.

      # The segments of deleted topics have no lag, so their deletions show only by their errors.
      - alert: OttlaRemoteDeletionsBehind
        expr: >-
          kafka_server_brokertopicmetrics_remotedeletelagsegments{topic=""} > 0 or
          increase(kafka_server_brokertopicmetrics_remotedeleteerrors_total{topic=""}[15m]) > 0
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has not got rid of expired or deleted segments in the object store for an hour.
          description: >-
            They take up space there, and outlive their retention. Check that the credentials may delete, and that the
            bucket has no object lock. If deletions are only slow, raise remote.log.manager.expiration.thread.pool.size.

      # By default, the cluster forgets a backup 7 days after its last run, so the rule looks back 14 days.
      - alert: OttlaBackupOld
        expr: time() - max by (job, backup) (last_over_time(ottla_backup_overdue_timestamp_seconds[14d])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The backup {{ $labels.backup }} of {{ $labels.job }} has been overdue for {{ $value | humanizeDuration }}.
          description: >-
            Find out why the job that runs `ottla backup` has stopped or fails. If the backup is no longer needed, delete
            its group ottla-backup.NAME, and silence this alert for 14 days.

      # Only nodes of the Helm chart know the schedule. Without any backup, the age counts from when it was first seen.
      - alert: OttlaScheduledBackupMissing
        expr: >-
          time() - (max by (job) (last_over_time(ottla_backup_completed_timestamp_seconds[14d])) or
          min by (job) (min_over_time(timestamp(ottla_backup_expected_interval_seconds)[14d:30m])))
          > max by (job) (ottla_backup_expected_interval_seconds) + 2 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} has a schedule for backups, but has completed none for {{ $value | humanizeDuration }}.
          description: >-
            With systemd, run `journalctl -u ottla-backup` on the machine with the timer. In Kubernetes, run
            `kubectl describe` and `kubectl logs` for the pods with the label app.kubernetes.io/component=backup.
            If a large first backup is still copying, wait for it. A backup without any topic does not count.

      # By default, the cluster forgets the reports of a mirror after 7 days, so the rule starts from its topics.
      - alert: OttlaMirrorDown
        expr: >-
          max by (job, mirror) (ottla_topic_copy{state="mirrored"} or ottla_mirror_silent_seconds) unless on (job, mirror)
          (ottla_mirror_silent_seconds < 60 or ottla_topic_copy{state="half-promoted"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} does not run, or cannot reach {{ $labels.job }}.
          description: >-
            Read the log of `ottla mirror`, and start it again before the source deletes records that it has not copied.
            If the source is lost, run `ottla mirror promote`.

      - alert: OttlaMirrorBehind
        expr: >-
          max by (job, mirror) (ottla_mirror_lag_seconds > 60 and ottla_mirror_first_copy == 0 and
          ottla_mirror_silent_seconds < 60)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} of {{ $labels.job }} is {{ $value | humanizeDuration }} behind its source.
          description: >-
            `ottla mirror status` shows the partitions. Check that the source is reachable and has a leader for each
            partition, and that the network and --throttle allow more than its producers write.

      - alert: OttlaMirrorPartitionsStopped
        expr: max by (job, mirror) (ottla_mirror_stopped_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} of {{ $labels.job }} no longer copies {{ $value }} partitions.
          description: >-
            `ottla mirror status` says whether their source has diverged or is deleted. This cluster may have the last
            copy of their records. Save what you need, then delete the topic here, so that the mirror copies it anew.

      - alert: OttlaMirrorProblems
        expr: max by (job, mirror) (ottla_mirror_problems > 0 and ottla_mirror_stopped_partitions == 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} of {{ $labels.job }} reports {{ $value }} problems.
          description: >-
            `ottla mirror status` lists them. Until they are solved, this cluster may lack topics, offsets, schemas or
            ACLs of the source.

      - alert: OttlaPromotionUnfinished
        expr: max by (job, mirror) (ottla_topic_copy{state="half-promoted"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            The promotion of the mirror {{ $labels.mirror }} of {{ $labels.job }} is unfinished, so producers are refused.
          description: >-
            Repeat `ottla mirror promote`. It continues where it was interrupted.

      - alert: OttlaRestoreUnfinished
        expr: max by (job, topic) (ottla_topic_copy{state="half-restored"})
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: >-
            The restore of {{ $labels.topic }} in {{ $labels.job }} is unfinished, so nobody can read or write it.
          description: >-
            If `ottla restore` still runs, wait for it. Otherwise repeat the same command, or delete the topic.

      - alert: OttlaProduceFailures
        expr: >-
          rate(kafka_server_brokertopicmetrics_failedproducerequests_total{topic=""}[5m]) /
          rate(kafka_server_brokertopicmetrics_totalproducerequests_total{topic=""}[5m]) > 0.01
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} refuses {{ $value | humanizePercentage }} of the batches.
          description: >-
            The dashboard shows the topics, and the producers get the reason. For large batches, raise
            max.message.bytes. Compacted topics need keys. For NOT_ENOUGH_REPLICAS, start the missing brokers.

      - alert: OttlaProducersRefused
        expr: increase(ottla_producers_refused_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has no room for new producers, so they get NOT_ENOUGH_REPLICAS and retry.
          description: >-
            The node remembers each idempotent producer for at least ten minutes. Reuse producers instead of creating
            one per message, or give the node more memory.

      # In a mirrored topic, a group without members only follows the offsets that it has in the source.
      - alert: OttlaConsumerGroupBehind
        expr: >-
          max by (job, consumergroup, topic) (kafka_consumergroup_lag_sum > 1000 and
          delta(kafka_consumergroup_lag_sum[10m]) >= 0 unless
          (kafka_consumergroup_lag_sum and on (job, topic) ottla_topic_copy
          and on (job, consumergroup) kafka_consumergroup_members == 0))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            Group {{ $labels.consumergroup }} is {{ $value | humanize }} records behind on {{ $labels.topic }} and does
            not catch up.
          description: >-
            Run `ottla groups describe GROUP`. Without members, start the consumers or delete the group. If one
            partition is stuck, read the log of its consumer. Otherwise add consumers, up to one per partition (more in a
            share group).

      - alert: OttlaEventLoopBlocked
        expr: rate(ottla_event_loop_blocked_seconds_total[5m]) > 0.3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The event loop of {{ $labels.instance }} is late {{ $value | humanizePercentage }} of the time, so all
            requests wait.
          description: >-
            If the node uses a whole core, add nodes and move partitions to them. Otherwise check the CPU limit of the
            container, swapping and the latency of the disk.

      - alert: OttlaCoordinatorMemoryAlmostFull
        expr: ottla_memory_bytes{component="coordinators"} / ottla_memory_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Groups and transactions on {{ $labels.instance }} use {{ $value | humanizePercentage }} of their memory. At
            the limit, new ones are refused.
          description: >-
            Delete unused groups, lower offsets.retention.minutes, or restart the node with a larger heap
            (NODE_OPTIONS=--max-old-space-size=MB).

      - alert: OttlaTooManyOpenFiles
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) ottla_ready
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
          description: >-
            Raise the limit (ulimit -n, or --ulimit nofile for a container). If connections keep growing, find the
            client that does not close them, and set max.connections.per.ip.
