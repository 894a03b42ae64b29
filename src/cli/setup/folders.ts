/** The files that `ottla cluster init` writes for each node and for the administrator. */
import { readFileSync } from 'node:fs'
import { isLoopback } from '../../runtime/host-addresses.js'
import { packageRoot } from '../../runtime/node/package-version.js'
import { PORTS } from '../container/pod/settings.js'
import type { KeyStores } from './key-stores.js'
import {
  clientListenerOptions,
  commandOptions,
  type Options,
  SCRAM_MODULE,
  securityOptions,
} from './secured-options.js'
import type { Site, SiteNode } from './site.js'

/** File contents by their paths in a folder. */
export type Files = Record<string, string>

/** The operator may edit these files, so neither `cluster init` nor the script `install` replaces them. */
export const EDITABLE = /(^|\/)(server\.properties|[\w-]+\.env)$/
const ETC = '/etc/ottla'
const DAY_SECONDS = 86_400
/** With these ACLs, a backup is exact: docs/reference/backups.md#what-is-saved. */
const SEED = `# The first start creates the ACLs of the user backup.
acls:
  - { user: backup, allow: [read, describeConfigs], topic: '*' }
  - { user: backup, allow: [describe, describeConfigs], group: '*', cluster: true }
  - { user: backup, allow: read, group: ottla-backup.* }
  - { user: backup, allow: describe, transactionalId: '*' }
`

const shipped = (path: string): string => readFileSync(new URL(path, packageRoot()), 'utf8')

/** Writes properties for people to read. No value has a backslash. */
function properties(comment: string, options: Options): string {
  const lines = Object.entries(options).map(([name, value]) => `${name}=${value.replace(/\r?\n/g, '\\n')}\n`)
  return `# ${comment}\n${lines.join('')}`
}

function trustIn(ca: string | null, name: 'location' | 'certificates', value = ca): Options {
  return ca === null ? {} : { 'ssl.truststore.type': 'PEM', [`ssl.truststore.${name}`]: value! }
}

export function nodeFiles(site: Site, { id, host, isVoter }: SiteNode, { ca, byHost }: KeyStores): Files {
  const listeners = ['CLIENT', 'INTERNAL', ...(isVoter ? ['CONTROLLER' as const] : [])] as const
  // A machine's own name may lead to loopback there, or to an address beyond NAT, so the node binds all interfaces.
  const bound = isLoopback(host) ? host : ''
  const secret = (name: keyof Site['passwords'] | 'login.user' | 'login.password') =>
    `\${file:${ETC}/passwords.properties:${name}}`
  const voters = site.nodes
    .filter(node => node.isVoter && !node.isRemoved)
    .map(node => `${node.id}@${node.host}:${PORTS.CONTROLLER}`)
  const options = {
    'node.id': `${id}`,
    'process.roles': isVoter ? 'broker,controller' : 'broker',
    'log.dirs': '/var/lib/ottla/data',
    'auto.create.topics.enable': 'false',
    listeners: listeners.map(name => `${name}://${bound}:${PORTS[name]}`).join(),
    'advertised.listeners': listeners.map(name => `${name}://${host}:${PORTS[name]}`).join(),
    'inter.broker.listener.name': 'INTERNAL',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': voters.join(),
    'registry.listener': `${bound}:${PORTS.REGISTRY}`,
    'http.listener': `${bound}:${PORTS.HTTP}`,
    'http.login.listener.name': 'CLIENT',
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    ...securityOptions({
      keyStore: `${ETC}/node.pem`,
      trust: trustIn(ca, 'location', `${ETC}/ca.pem`),
      login: [secret('login.user'), secret('login.password')],
      passwords: { admin: secret('admin'), node: secret('node'), node2: secret('node2') },
      superUsers: [],
      metricsToken: secret('metrics'),
    }),
    ...clientListenerOptions(['client'], { admin: secret('admin'), backup: secret('backup') }),
  }
  return {
    identity: `node ${id} (${host}) of cluster ${site.clusterId}\n`,
    'server.properties': properties(`Node ${id}, on ${host}. This file has no secrets.`, options),
    'passwords.properties': properties('`ottla cluster init` writes this file from admin/cluster.json.', {
      ...site.passwords,
      'login.user': site.nodeUser,
      'login.password': site.passwords[site.nodeUser],
    }),
    'node.pem': byHost.get(host)!,
    ...(ca !== null && { 'ca.pem': ca }),
    'seed.yaml': SEED,
    'ottla.env': `FLAGS=--new-cluster-id ${site.clusterId} --seed ${ETC}/seed.yaml\n`,
    'ottla.service': shipped('deploy/systemd/ottla.service'),
    install: shipped('deploy/systemd/install'),
  }
}

export function adminFiles(site: Site, nodes: readonly SiteNode[], ca: string | null): Files {
  const addresses = (port: number) => nodes.map(({ host }) => `${host}:${port}`)
  const servers = addresses(PORTS.CLIENT)
  const registries = addresses(PORTS.REGISTRY).map(address => `https://${address}`)
  // The CA is in the file itself, so that the file works wherever it is copied.
  const login = (user: 'admin' | 'backup', urls: readonly string[]) =>
    properties(
      `The command config of the user ${user}. Keep it secret.`,
      commandOptions(servers, urls, trustIn(ca, 'certificates'), [user, site.passwords[user]]),
    )
  return {
    ...(ca !== null && { 'ca.pem': ca, 'clients/ca.pem': ca }),
    'admin.properties': login('admin', registries),
    ...clientFiles(servers, ca),
    'prometheus/prometheus.yml': `global: { scrape_interval: 15s, evaluation_interval: 15s }
rule_files: [alerts.yml, schedule.yml]
scrape_configs:
  - job_name: ottla
    authorization: { credentials_file: token }
    static_configs:
      - targets: ${JSON.stringify(addresses(PORTS.HTTP))}
`,
    'prometheus/alerts.yml': shipped('config/prometheus-alerts.yml'),
    'prometheus/schedule.yml': `# Lets OttlaScheduledBackupMissing fire if the nightly backup does not run.
groups:
  - name: ottla-schedule
    rules:
      - { record: ottla_backup_expected_interval_seconds, expr: vector(${DAY_SECONDS}), labels: { job: ottla } }
`,
    'prometheus/token': site.passwords.metrics,
    'backup/identity': `backups of cluster ${site.clusterId}\n`,
    'backup/backup.properties': login('backup', []),
    'backup/ottla-backup.env': `# A folder below /var/lib/ottla-backup, or s3://BUCKET/PREFIX.
# Variables for AWS go here too.
DESTINATION=/var/lib/ottla-backup/nightly
FLAGS=--keep 30d
`,
    ...Object.fromEntries(
      ['ottla-backup.service', 'ottla-backup.timer', 'install'].map(name => [
        `backup/${name}`,
        shipped(`deploy/systemd/${name}`),
      ]),
    ),
  }
}

function clientFiles(servers: readonly string[], ca: string | null): Files {
  const comment = 'Replace USER and PASSWORD. The path of ca.pem is relative to the working directory.'
  const importOfFiles = ca === null ? '' : "import { readFileSync } from 'node:fs'\n"
  const common = {
    'bootstrap.servers': servers.join(),
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'SCRAM-SHA-512',
  }
  return {
    'clients/java.properties': properties(comment, {
      ...common,
      ...trustIn(ca, 'location', 'ca.pem'),
      'sasl.jaas.config': `${SCRAM_MODULE} username="USER" password="PASSWORD";`,
    }),
    'clients/librdkafka.properties': properties(comment, {
      ...common,
      ...(ca !== null && { 'ssl.ca.location': 'ca.pem' }),
      'sasl.username': 'USER',
      'sasl.password': 'PASSWORD',
    }),
    'clients/kafkajs.mjs': `${importOfFiles}import { Kafka } from 'kafkajs'

export const kafka = new Kafka({
  brokers: ${JSON.stringify(servers)},
  ssl: ${ca === null ? 'true' : "{ ca: readFileSync(new URL('ca.pem', import.meta.url)) }"},
  sasl: { mechanism: 'scram-sha-512', username: process.env.KAFKA_USERNAME, password: process.env.KAFKA_PASSWORD },
})
`,
  }
}
