/** Helpers for all soak workloads: clients, and requests that fail the run if the broker refuses them. */
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { Client } from '#src/kafka-client/client.js'
import { readCommandConfig } from '#src/kafka-client/dial-security.js'
import { checked } from '#src/kafka-client/failure.js'
import { getPartitions, type PartitionInfo } from '#src/kafka-client/partitions.js'
import type { DialSecurity } from '#src/peers/dialer.js'
import type { SeededRandom } from '../support/random.js'
import { atEnd } from '../support/system/at-end.js'
import { HOST, type SoakNodes } from './nodes.js'

/** The topic that stays for the whole run. Each node leads one of its partitions. */
export const TOPIC = 'lasting'

export interface Round {
  readonly nodes: SoakNodes
  /** A super user's client. It stays connected for the whole run, because a disconnect could free leaked memory. */
  readonly admin: Client
  readonly random: SeededRandom
  readonly topicId: string
  readonly partitions: readonly PartitionInfo[]
  /** Schedules a task for a later round, by which time the group members abandoned in this round have expired. */
  readonly later: (task: () => Promise<unknown>) => void
}

export function connect(nodes: SoakNodes, clientId: string, security?: DialSecurity): Client {
  const bootstrap = [{ host: HOST, port: nodes.port(1, security === undefined ? 'PLAINTEXT' : 'SASL_SSL') }]
  const settings = { bootstrap, clientId, timeoutMs: 60_000, security: security ?? { tls: null, mechanism: null } }
  return new Client(settings, () => {})
}

/** Runs `use` with a new client, and then closes the client's connections without ending its sessions. */
export async function withClient<T>(client: Client, use: (client: Client) => Promise<T>): Promise<T> {
  using _client = atEnd(() => client.close())
  await client.metadata([])
  return await use(client)
}

/** Returns the settings for TLS and SCRAM. `more` has further options of the login module. */
export async function scramLogin(nodes: SoakNodes, user: string, password: string, more = ''): Promise<DialSecurity> {
  const module = 'org.apache.kafka.common.security.scram.ScramLoginModule'
  const lines = [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.certificates=${nodes.authority.certificate.replaceAll('\n', '\\n')}`,
    'sasl.mechanism=SCRAM-SHA-256',
    `sasl.jaas.config=${module} required username="${user}" password="${password}" ${more};`,
  ]
  return (await readCommandConfig('client.properties', undefined, Buffer.from(lines.join('\n')))).security
}

export function partitionsOf(client: Client, topic: string): Promise<PartitionInfo[]> {
  return client.retrying(() => getPartitions(client, [topic]))
}

interface Writer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly transactionalId?: string
}

/** Writes one record with acks=all, and returns its offset. */
export function write(round: Round, client: Client, to: PartitionInfo, writer?: Writer): Promise<number> {
  const transactionalId = writer?.transactionalId ?? null
  const records = buildBatch({
    records: [{ timestamp: round.nodes.wallTime, key: null, value: Buffer.from('value') }],
    ...(writer && { ...writer, baseSequence: 0, isTransactional: transactionalId !== null }),
  })
  const topicData = [{ name: to.topic, partitionData: [{ index: to.partition, records }] }]
  return client.retrying(async () => {
    const response = await client.toLeader([to], Produce, { transactionalId, acks: -1, timeoutMs: 50_000, topicData })
    return checked(response.responses[0]!.partitionResponses[0]!, `write to ${to.topic}`).baseOffset
  })
}

/** Fetches from an offset. By default, it opens a fetch session and does not wait. */
export async function read(client: Client, from: PartitionInfo, fetchOffset: number, more: object = {}) {
  const partitions = [{ partition: from.partition, fetchOffset, partitionMaxBytes: 1000 }]
  const request = { maxWaitMs: 0, minBytes: 1, sessionEpoch: 0, topics: [{ topic: from.topic, partitions }], ...more }
  return checked(await client.toLeader([from], Fetch, request), `read from ${from.topic}`)
}
