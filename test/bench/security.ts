import assert from 'node:assert/strict'
import { pbkdf2Sync, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { writeCertificates } from '#src/cli/certificates.js'
import type { Peer } from '#src/peers/peer.js'
import { closing } from '../harness/checks.js'
import { connectTo } from '../support/cluster-client.js'
import { alternate, describeTiming, type Timing, warmUp } from './alternate.js'
import { kindsBeside } from './beside.js'
import {
  discardAtEnd,
  type Kind,
  kafka,
  LOG_OPTIONS,
  OTTLA_MAIN,
  ottla,
  ottlaOf,
  type Running,
  start,
} from './brokers.js'
import { BESIDE, RUN_IN, readFlags, turnFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { compileSecureLoad, formatTable, publishRows, type Row, temporaryFolder } from './table.js'
import {
  type Figure,
  fill,
  isSelected,
  type Measurable,
  perCpu,
  rate,
  requestsPerCpuSecond,
  type Work,
} from './works.js'

const ABOUT = `Compares TLS and SCRAM with Apache Kafka, and then Ottla with and without ACLs and quotas.
The brokers take turns. --warm applies to each work.`

const FLAGS = {
  ...turnFlags(2, 20),
  beside: BESIDE,
  'run-in': RUN_IN,
}

const USER = 'bench'
const ACL_RULES = 10_000
const FILL_MIB = 160
/** The ports of a broker, counted from its plaintext port. */
export const PORT_OFFSET = { controller: 1, tls: 2, sasl: 3 }

const produceArgs = (batchBytes: number) => ['produce', '--depth', '4', '--batch', String(batchBytes)]
const TLS = ['--tls', '1']
const connections: readonly Figure[] = [
  { name: 'connections', unit: '/s', of: measured => measured.req_s },
  { name: 'per CPU second', unit: 'connections', of: requestsPerCpuSecond },
]

function workOf(name: string, args: readonly string[], figures: readonly Figure[]): Work {
  return { name, args, figures, topic: args[0] === 'fetch' ? 'fill' : 'bench' }
}

const AGAINST_KAFKA: readonly Work[] = [
  workOf('produce 16 KiB batches over TLS', [...produceArgs(16384), ...TLS], [perCpu, rate]),
  workOf('produce 1 MiB batches over TLS', [...produceArgs(1 << 20), ...TLS], [perCpu, rate]),
  workOf('fetch 1 MiB over TLS', ['fetch', '--fetch-max', '1048576', ...TLS], [rate, perCpu]),
  workOf('TLS handshakes', ['connect', '--conns', '8', ...TLS], connections),
  workOf('SCRAM authentications', ['connect', '--conns', '8', '--user', USER], connections),
]

type Results = Promise<readonly { readonly errorCode: number; readonly errorMessage: string | null }[]>

const FEATURES = [
  {
    name: '10,000 ACL rules',
    // The cluster has no rules, so that the benchmark may create them. The topic has rules.
    options: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
    create: createAcls,
  },
  { name: 'quotas that are never reached', options: {}, create: createQuotas },
]

interface Setting extends Timing {
  readonly folder: string
}

export async function securityBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('security', ABOUT, FLAGS, args)
  const isWanted = ({ name }: { name: string }) => isSelected(name, values)
  const folder = temporaryFolder()
  const setting: Setting = {
    ...values,
    warmSeconds: values.warm,
    runInSeconds: values['run-in'],
    folder,
    load: compileSecureLoad(folder),
  }
  const works = AGAINST_KAFKA.filter(isWanted)
  const kinds = [ottla, ...(values['skip-kafka'] ? [] : [kafka]), ...(await kindsBeside(values.beside))]
  const compared = await kafkaRows(setting, kinds, works)
  publishRows('security', compared, `${describeTiming(setting)} with each work`, works.length === AGAINST_KAFKA.length)
  const rows: Row[] = []
  for (const feature of FEATURES.filter(isWanted)) rows.push(...(await featureRows(setting, feature)))
  if (rows.length === 0) return
  publish(null, formatTable(rows, 'with', 'without'), describeRounds(setting.rounds))
}

async function kafkaRows(setting: Setting, kinds: readonly Kind[], works: readonly Work[]): Promise<Row[]> {
  if (works.length === 0) return []
  const { folder, load } = setting
  writeCertificates({ out: folder, node: ['localhost'] }, Date.now())
  await using brokers = discardAtEnd(new Map<string, Running>())
  for (const kind of kinds) {
    const broker = await start(kind, join(folder, kind.name), secureOptions(kind.port, folder))
    brokers.set(kind.name, broker)
    await administer(broker, createUser)
    if (works.some(({ topic }) => topic === 'fill')) await fill(load, broker, 'fill', FILL_MIB)
  }
  return await measureListeners(setting, brokers, works)
}

export function secureOptions(port: number, folder: string): Record<string, string> {
  const at = (offset: number) => `localhost:${port + offset}`
  const listeners = `PLAINTEXT://${at(0)},SSL://${at(PORT_OFFSET.tls)},SASL://${at(PORT_OFFSET.sasl)}`
  return {
    ...LOG_OPTIONS,
    listeners: `${listeners},CONTROLLER://${at(PORT_OFFSET.controller)}`,
    'advertised.listeners': listeners,
    'controller.quorum.voters': `1@${at(PORT_OFFSET.controller)}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(folder, 'localhost.pem'),
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'listener.name.sasl.scram-sha-256.sasl.jaas.config':
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  }
}

async function featureRows(setting: Setting, { name, options, create }: (typeof FEATURES)[number]): Promise<Row[]> {
  const directory = join(setting.folder, create.name)
  await using brokers = discardAtEnd(new Map<string, Running>())
  const second = ottlaOf('Ottla', OTTLA_MAIN, ottla.port + 10)
  brokers.set('with', await start(second, join(directory, 'with'), { ...LOG_OPTIONS, ...options }))
  brokers.set('without', await start(ottla, join(directory, 'without')))
  await administer(brokers.get('with')!, create)
  const work = workOf(`produce 16 KiB batches, ${name}`, produceArgs(16384), [perCpu, rate])
  return await measureListeners(setting, brokers, [work])
}

/** Runs each work on the listener that it needs. */
async function measureListeners(
  setting: Setting,
  brokers: ReadonlyMap<string, Running>,
  works: readonly Work[],
): Promise<Row[]> {
  const rows: Row[] = []
  for (const work of works) {
    const offset = work.args.includes('--tls') ? PORT_OFFSET.tls : work.args.includes('--user') ? PORT_OFFSET.sasl : 0
    const listeners = new Map<string, Measurable>()
    for (const [name, { kind, cpuSeconds }] of brokers) {
      listeners.set(name, { kind: { name: kind.name, port: kind.port + offset }, cpuSeconds })
    }
    // Ottla warms up last. While it idled through Kafka's warm-up, V8 would discard the code that it has optimized.
    for (const listener of [...listeners.values()].reverse()) await warmUp(setting, listener, [work])
    rows.push(...(await alternate(setting, listeners, [work])))
  }
  return rows
}

async function administer({ kind }: Running, change: (peer: Peer) => Results): Promise<void> {
  using peer = closing(await connectTo(kind.port, { clientId: 'bench' }))
  for (const { errorCode, errorMessage } of await change(peer)) assert.equal(errorCode, 0, errorMessage ?? undefined)
}

async function createUser(peer: Peer): Results {
  const [salt, iterations] = [randomBytes(16), 4096]
  const saltedPassword = pbkdf2Sync(USER, salt, iterations, 32, 'sha256')
  const upsertions = [{ name: USER, mechanism: 1, iterations, salt, saltedPassword }]
  return (await peer.send(AlterUserScramCredentials, 0, { deletions: [], upsertions })).results
}

/** Literal and prefixed rules. One in a hundred is for the topic of the load, and only the first for its user. */
async function createAcls(peer: Peer): Results {
  const [topic, literal, prefixed, all, allow] = [2, 3, 4, 2, 3]
  const creations = Array.from({ length: ACL_RULES }, (_, index) => ({
    resourceType: topic,
    resourceName: index % 100 === 0 ? 'bench' : `bench-${index}`,
    resourcePatternType: index % 3 === 0 ? literal : prefixed,
    principal: index === 0 ? 'User:ANONYMOUS' : `User:user-${index}`,
    host: '*',
    operation: all,
    permissionType: allow,
  }))
  return (await peer.send(CreateAcls, 3, { creations })).results
}

async function createQuotas(peer: Peer): Results {
  const entity = ['user', 'client-id'].map(entityType => ({ entityType, entityName: null }))
  const ops = ['producer_byte_rate', 'request_percentage'].map(key => ({ key, value: 1e12, remove: false }))
  return (await peer.send(AlterClientQuotas, 1, { entries: [{ entity, ops }], validateOnly: false })).entries
}
