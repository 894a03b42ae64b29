# The manual is docs/operate/kubernetes.md. values.schema.json refuses values that are not listed here,
# except for `enabled` and `global`, which belong to a parent chart.

# The number of nodes: 1 for development, or 3 and more. The first three are also the controllers.
replicas: 3

image:
  # No image is published. Build one from the Dockerfile, and push it or load it into the cluster.
  repository: ottla
  # Empty for the appVersion of the chart.
  tag: ""
  # sha256:..., instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent
# For example [{name: my-registry}].
imagePullSecrets: []

# The name of the StatefulSet, with which all other names begin. By default RELEASE-ottla, or RELEASE if it has "ottla".
fullnameOverride: ""
# Replaces "ottla" in that name and in the selectors. Two clusters in one release need it. An upgrade cannot change it.
nameOverride: ""
# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# The default for new topics, internal ones included. 0 means 3, or 1 with a single node.
replicationFactor: 0
# Further broker configs for all nodes (config/REFERENCE.md), for example {num.partitions: 6}.
options: {}
# A Secret whose keys are config names. Configs with passwords or keys belong there.
optionsSecret: ""
# trace, debug, info, warn or error.
logLevel: info

autoBalance:
  # The controller reassigns partitions to new brokers, off full disks and off lost brokers. See auto.balance.* configs.
  enabled: false

# Topics with remote.storage.enable=true keep their old records here (docs/operate/tiered-storage.md).
tieredStorage:
  # s3://BUCKET/PREFIX?region=NAME, or a folder in extraVolumeMounts that all pods share. Empty: no tiered storage.
  url: ""
  # A Secret whose keys are variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. A web identity needs none.
  existingSecret: ""

# A CronJob that runs `ottla backup` (docs/operate/backup.md).
backup:
  # s3://BUCKET/PREFIX?region=NAME, or a folder in backup.extraVolumeMounts. Empty: no CronJob.
  url: ""
  # As for tieredStorage.
  existingSecret: ""
  schedule: "*/15 * * * *"
  # A Job is ended after this time, so that it cannot block the later ones. The next Job resumes the backup.
  # 0 means the schedule's interval, rounded up to an hour, day, week or month.
  timeoutSeconds: 0
  # Older backups are deleted, but never the newest. Empty keeps all.
  keep: 30d
  # Further arguments, for example [--exclude, "tmp-*"].
  arguments: []
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
  podAnnotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# One pod that runs `ottla mirror`, which replicates another cluster into this one (docs/operate/kubernetes.md).
mirror:
  # The bootstrap addresses of the other cluster, as HOST:PORT,HOST:PORT. Empty: no mirror.
  source: ""
  name: default
  # A Secret with the key client.properties, which has the credentials for the source.
  # Each of its keys becomes a file in /etc/ottla/source.
  existingSecret: ""
  # Further arguments, for example [--exclude, "tmp-*", --acls].
  arguments: []
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
  podAnnotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

auth:
  # A Secret with the keys admin-password, node-password and metrics-token, and optionally node2-password.
  # Empty: the chart generates one.
  existingSecret: ""
  # The user as which nodes authenticate: node or node2. To rotate the password of one, switch to the other first.
  nodeUser: node
  # Further super users, to which no ACL applies, for example [User:alice].
  superUsers: []

# Without either Secret, the chart generates a CA. Both Secrets have the keys tls.crt, tls.key and optionally ca.crt.
tls:
  # A Secret with one certificate for all pods, which then share its key.
  existingSecret: ""
  # A Secret with a certificate authority, with which each pod issues its own certificate. The node cannot read its key.
  existingAuthority: ""
  # Further names and addresses in the certificates that pods issue.
  extraHosts: []
  # The resources of the container that issues the certificate. Empty for 128Mi, and 100m if `resources` limits the CPU.
  issuerResources: {}

# Decides which pods reach the nodes. Clients must authenticate in any case. Each list has peers as in the `from` of a
# NetworkPolicy, for example [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}].
networkPolicy:
  # If a policy of yours already selects the nodes, and the three lists are empty, the chart adds none.
  enabled: true
  # Who reaches Kafka's client port, the registry and the console. Empty for all. It does not apply to `external`.
  clients: []
  # Who reaches the metrics on port 9404. Empty for all. Probes always pass.
  metrics: []
  # Who reaches the controller and inter-broker ports, besides the nodes and the Job before an upgrade.
  internal: []

# Kubernetes does not let an upgrade change these values.
persistence:
  # The number of volumes of each pod (JBOD, if more than 1). The first also has the metadata log.
  volumes: 1
  # The size of each volume.
  size: 20Gi
  # Empty for the default class; "-" for volumes without a class.
  storageClass: ""
  annotations: {}

rack:
  # Rack awareness: the label of the Kubernetes node whose value becomes broker.rack.
  label: topology.kubernetes.io/zone
  # node: read it through the API, which needs a ClusterRole.
  # pod: read it from the pod. Kubernetes 1.35 and later copy the zone and region labels there.
  # auto: pod where that works, otherwise node.
  # none: set no rack.
  source: auto

# Whether the pods must be spread evenly (required), should be (preferred), or need not be (none).
spread:
  # Over the values of rack.label. topologySpreadConstraints replaces this rule.
  racks: preferred
  # One pod on each Kubernetes node. affinity.podAntiAffinity replaces this rule.
  nodes: preferred

# Access from outside of Kubernetes, through one Service for each pod.
external:
  # none, NodePort or LoadBalancer.
  type: none
  # The advertised host, in which {id} stands for the node id: kafka-{id}.example.com.
  # Empty for the address of the load balancer, or of the pod's Kubernetes node.
  host: ""
  # LoadBalancer: the port.
  port: 9095
  # LoadBalancer: the networks that may connect; empty for all.
  loadBalancerSourceRanges: []
  # LoadBalancer: the implementation; empty for the default.
  loadBalancerClass: ""
  # NodePort: the port of node 0; the others follow. With 0, Kubernetes chooses the ports.
  firstNodePort: 0
  # NodePort without a host: InternalIP, or ExternalIP, which needs a ClusterRole.
  nodeAddress: InternalIP
  # Cluster, or Local, which keeps the addresses of clients for ACLs and quotas.
  externalTrafficPolicy: Cluster
  # Annotations of each Service. {id} stands for the node id.
  annotations: {}

# The Service for clients inside Kubernetes.
service:
  annotations: {}

registry:
  # Serves the schema registry with HTTPS on port 8081 of the Service for clients.
  enabled: false

console:
  # Serves the web console with HTTPS on port 8080 of the Service NAME-console. People sign in as Kafka users.
  enabled: false
  # Refuses all changes.
  readOnly: false

# Topics, users, ACLs, schemas and records that the nodes create. They change nothing that exists (docs/testing/seed.md).
seed:
  # The seed as a map, or as text from --set-file seed.content=seed.yaml. The chart stores it in a Secret.
  content:
  # A Secret with the key seed.yaml.
  existingSecret: ""

serviceMonitor:
  # Needs the Prometheus Operator. Also adds a PrometheusRule for missing pods, if the cluster has that kind.
  enabled: false
  interval: 30s
  # The labels by which Prometheus selects both.
  labels: {}

shutdown:
  # How long a pod waits until the cluster can do without it. After that it stops anyway. 0 turns the wait off.
  safeWaitSeconds: 300
  # How long the node may then take to hand over its partitions and to sync its logs.
  graceSeconds: 120

# The ids of nodes that may be down while an upgrade restarts the others. That can cause an outage.
upgradeWhileDown: []

# A Job before each upgrade or rollback. It refuses restarts while a pod is down, and decommissions removed pods.
scaleDown:
  # Without it, check the pods yourself before an upgrade, and run `ottla cluster remove` before you lower replicas.
  enabled: true
  # The --throttle of `ottla cluster remove`, such as 200MiB or none. Empty for its default.
  throttle: ""
  # For example to keep the proxy of a service mesh out of its pod.
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}

# The ids of nodes whose pods wait at their next start, so that you can repair their volumes.
paused: []

podDisruptionBudget:
  # Lets Kubernetes evict only one pod at a time.
  enabled: true

rbac:
  # Creates the roles that rack.source and external need, if any. Otherwise grant them to the service account yourself.
  create: true
serviceAccount:
  # An existing service account. Empty: the chart creates one.
  existing: ""
  # For example eks.amazonaws.com/role-arn, which gives the nodes, the backups and the mirror a web identity.
  annotations: {}

# A node uses about one core, and more under heavy zstd or gzip traffic. It sizes its buffers by the memory limit. The page
# cache counts toward that limit.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 2Gi}

# The timing of the probes.
startupProbe: {periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 150}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
readinessProbe: {periodSeconds: 3, timeoutSeconds: 5, failureThreshold: 4}

# These two meet the Pod Security Standard "restricted". On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Labels of all objects but the volume claims.
commonLabels: {}
# These go into the pods of the nodes as they are. Other pods get nodeSelector, tolerations and priorityClassName too.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
# For example NODE_OPTIONS. KAFKA_* variables set no configs here, so they are refused, except for KAFKA_OPTS.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
extraContainers: []
