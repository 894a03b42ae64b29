# Alert rules for Prometheus: docs/monitoring.md. Use one job per cluster, with "ottla" in its name.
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

      - alert: OttlaNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0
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
            Start the missing brokers; `ottla topics describe --unhealthy` names the partitions. A lower min.insync.replicas allows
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
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} elected a leader that may lack acknowledged records.
          description: >-
            Search the log of the active controller for "records may be lost", and tell the owners of these topics. Keep
            unclean.leader.election.enable off, and use three replicas with min.insync.replicas=2.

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
        expr: ottla_log_directory_state == 2 or increase(ottla_log_directory_stalls_total[5m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} is stalled, or was in the last five minutes.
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

      - alert: OttlaDiskAlmostFull
        expr: ottla_log_directory_free_bytes / ottla_log_directory_capacity_bytes < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free space. A full
            directory goes offline.
          description: >-
            Enlarge the volume, or lower retention.ms or retention.bytes of the largest topics (kafka_log_log_size). Do
            not delete segment files by hand.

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

      - alert: OttlaConsumerGroupBehind
        expr: >-
          max by (job, consumergroup, topic) (kafka_consumergroup_lag_sum > 1000 and
          delta(kafka_consumergroup_lag_sum[10m]) >= 0)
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
