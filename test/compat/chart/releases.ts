/** The values that the checks render, and those that the chart must refuse. */
import type { Release } from './helm.js'

/** Text that means something in YAML, templates, properties, JAAS or the arguments of a container. */
export const HARD_TEXT = ' a: "b" #c\n---\n{{ .Values }} $(POD_NAME) \\u0041 \\ =é😀\u0085\u007f\t\''

const everything = {
  replicas: 5,
  image: { repository: 'registry.example.com:5000/ottla', digest: `sha256:${'0'.repeat(64)}` },
  imagePullSecrets: [{ name: 'registry' }],
  clusterDomain: 'example.internal',
  options: { 'num.partitions': 6, 'log.retention.ms': 604800000000, 'auto.create.topics.enable': false },
  autoBalance: { enabled: true },
  tieredStorage: {
    url: 's3://records/shop?endpoint=https://s3.example.com&region=one&sse=AES256&proxy=off',
    existingSecret: 'bucket',
  },
  backup: {
    url: 's3://backups/shop?region=one&sse-kms-key-id=arn:aws:kms:one:111122223333:key/a-1',
    existingSecret: 'other-bucket',
    schedule: '@hourly',
    keep: '90d',
    arguments: ['--name', HARD_TEXT],
    extraEnv: [{ name: 'AWS_PROFILE', value: 'a' }],
  },
  mirror: {
    source: 'kafka-1.example.com:9093,[2001:db8::1]:9093',
    name: 'east',
    existingSecret: 'east-login',
    arguments: ['--exclude', HARD_TEXT],
    podAnnotations: { a: 'b' },
    extraEnv: [{ name: 'AWS_PROFILE', value: 'a' }],
    extraVolumes: [{ name: 'more', emptyDir: {} }],
    extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
  },
  serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::000000000000:role/kafka' } },
  auth: { nodeUser: 'node2', superUsers: ['User:alice'] },
  tls: { extraHosts: ['*.example.com', '192.0.2.1'] },
  networkPolicy: {
    clients: [{ podSelector: { matchLabels: { app: 'shop' } } }],
    metrics: [{ podSelector: { matchLabels: { app: 'prometheus' } } }],
    internal: [{ podSelector: { matchLabels: { app: 'tools' } } }],
  },
  persistence: { volumes: 3, size: '1.5Ti', storageClass: '-', annotations: { a: 'b' } },
  spread: { racks: 'required', nodes: 'required' },
  external: { type: 'NodePort', firstNodePort: 30100, nodeAddress: 'ExternalIP', externalTrafficPolicy: 'Local' },
  registry: { enabled: true },
  console: { enabled: true, readOnly: true },
  seed: { content: { topics: { orders: 3 }, users: { alice: 'seeded-password' } } },
  serviceMonitor: { enabled: true, labels: { release: 'prometheus' } },
  scaleDown: { throttle: '200MiB', podAnnotations: { a: 'b' } },
  paused: [4],
  upgradeWhileDown: [4],
  commonLabels: { team: 'shop', 'app.kubernetes.io/component': 'other' },
  podLabels: { 'app.kubernetes.io/name': 'other' },
  nodeSelector: { disk: 'fast' },
  tolerations: [{ key: 'kafka', operator: 'Exists' }],
  priorityClassName: 'high',
  extraEnv: [{ name: 'KAFKA_OPTS', value: '-Da=b' }],
  extraVolumes: [{ name: 'more', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
}

const existing = {
  // With --reuse-values, a release of an earlier chart lacks these four.
  networkPolicy: null,
  tieredStorage: null,
  backup: null,
  mirror: null,
  auth: { existingSecret: 'logins' },
  tls: { existingSecret: 'certificate' },
  optionsSecret: 'options',
  seed: { existingSecret: 'seed' },
  serviceAccount: { existing: 'kafka' },
  rbac: { create: false },
  rack: { source: 'none' },
  spread: { racks: 'none', nodes: 'none' },
  scaleDown: { enabled: false },
  podDisruptionBudget: { enabled: false },
  podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
}

const texts = {
  options: { 'broker.rack': HARD_TEXT.trim() },
  external: { type: 'LoadBalancer', host: 'k{id}.example.com', annotations: { text: `{id}${HARD_TEXT}` } },
  seed: { content: HARD_TEXT },
  podAnnotations: { text: HARD_TEXT.replace(/[\u007f\u0085]/g, '') },
  image: { tag: '1.10' },
}

const shared = {
  extraVolumes: [{ name: 'share', persistentVolumeClaim: { claimName: 'share' } }],
  extraVolumeMounts: [{ name: 'share', mountPath: '/share/' }],
}

export const RELEASES = {
  defaults: {},
  'one node': { values: { replicas: 1, external: { type: 'NodePort' } } },
  everything: { values: everything },
  'existing Secrets': { values: existing },
  'load balancers': {
    version: '1.35.1-eks-1',
    values: {
      tls: { existingAuthority: 'authority' },
      external: { type: 'LoadBalancer', port: 443, loadBalancerSourceRanges: ['10.0.0.0/8'], loadBalancerClass: 'a/b' },
    },
  },
  'hard texts': { name: 'true', values: texts },
  'a name that YAML takes for a boolean': { values: { fullnameOverride: 'no', console: { enabled: true } } },
  'shared folders': {
    values: { ...shared, tieredStorage: { url: '/share/tiered' }, backup: { ...shared, url: '/share', keep: '' } },
  },
  'a long name': {
    name: `1.${'x'.repeat(51)}`,
    values: { replicas: 11, external: { type: 'NodePort' }, backup: { url: 's3://b' }, mirror: { source: 'a:1' } },
  },
} satisfies Record<string, Release>

/** Values, and what the message must name. */
export const REFUSED: readonly (readonly [object, RegExp])[] = [
  [{ replicaCount: 5 }, /replicaCount/],
  [{ console: { enable: true } }, /enable/],
  [{ enabled: false }, /condition: ottla.enabled/],
  [{ upgradeWhileDown: true }, /upgradeWhileDown/],
  [{ replicas: 0 }, /replicas/],
  [{ replicas: 2 }, /replicas/],
  [{ replicationFactor: 4 }, /replicationFactor cannot be greater/],
  [{ image: { tag: 1.1 } }, /tag/],
  [{ image: { tag: 'a', digest: `sha256:${'0'.repeat(64)}` } }, /tag/],
  [{ fullnameOverride: 'Kafka' }, /fullnameOverride/],
  [{ options: { listeners: 'PLAINTEXT://:9092' } }, /listeners/],
  [{ options: { 'ssl.key.password': 'a' } }, /ssl\.key\.password/],
  [{ options: { 'listener.name.client.plain.sasl.jaas.config': 'a' } }, /jaas/],
  [{ options: { 'log.retention.bytes': 2 ** 60 } }, /log\.retention\.bytes/],
  [{ auth: { superUsers: ['User:a;User:b'] } }, /superUsers/],
  [{ tls: { existingSecret: 'a', existingAuthority: 'b' } }, /existingAuthority/],
  [{ tls: { existingSecret: 'a', extraHosts: ['b'] } }, /extraHosts/],
  [{ networkPolicy: { enabled: false, clients: [{ podSelector: {} }] } }, /clients/],
  [{ networkPolicy: { clients: [{ podSelector: { app: 'shop' } }] } }, /podSelector/],
  [{ seed: { existingSecret: 'a', content: 'topics: [a]' } }, /content/],
  [{ tieredStorage: { url: 's3://id:secret@records' } }, /tieredStorage.url/],
  [{ tieredStorage: { url: 's3://records?secret=a' } }, /tieredStorage.url/],
  [{ tieredStorage: { existingSecret: 'a' } }, /needs a bucket/],
  [{ ...shared, tieredStorage: { url: '/shared' } }, /must be in one of extraVolumeMounts/],
  [{ ...shared, backup: { url: '/share' } }, /must be in one of backup.extraVolumeMounts/],
  [{ backup: { url: 's3://b', arguments: ['--follow'] } }, /arguments/],
  [{ options: { 'rsm.config.storage.aws.secret.access.key': 'a' } }, /secret\.access/],
  [{ mirror: { source: 'promote' } }, /mirror.source/],
  [{ mirror: { source: 'a:1', arguments: ['--name=b'] } }, /mirror.arguments/],
  [{ scaleDown: { throttle: '100MB' } }, /throttle/],
  [{ console: { readOnly: true } }, /readOnly/],
  [{ external: { host: 'example.com' } }, /host/],
  [{ external: { type: 'NodePort', port: 443 } }, /port/],
  [{ external: { type: 'LoadBalancer', firstNodePort: 30000 } }, /firstNodePort/],
  [{ external: { type: 'LoadBalancer', host: 'example.com' } }, /must contain \{id\}/],
  [{ external: { type: 'NodePort', host: 'a,PLAINTEXT://b' } }, /host/],
  [{ extraEnv: [{ name: 'KAFKA_NUM_PARTITIONS', value: '3' }] }, /extraEnv/],
]
