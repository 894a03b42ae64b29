import { type Codec, requestCodec, responseCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import { readerOf } from '#src/coordinator/record-codec.js'
import { Client } from '#src/kafka-client/client.js'
import type { ClientSettings } from '#src/kafka-client/connections.js'
import { type ApiOutcome, checked, Failure, refusal, Status } from '#src/kafka-client/failure.js'
import type { SimProcess } from '../../process.js'
import { SourceBroker } from './broker.js'
import { BROKERS, type SourceCluster } from './cluster.js'

const TIMEOUT_MS = 1500
/** The highest versions that the real connections use. */
const VERSIONS: Readonly<Record<string, number>> = {
  Fetch: 12,
  MirrorFetch: 13,
  MirrorFetchByName: 12,
  Metadata: 12,
  OffsetCommit: 8,
  OffsetFetch: 9,
  DescribeGroups: 5,
}
const KAFKA_4_APIS = ['ConsumerGroupHeartbeat', 'ListConfigResources', 'DescribeShareGroupOffsets']
/** The APIs that the brokers of Kafka 2.0 support in the model, with their versions. */
const OLD_VERSIONS: Readonly<Record<string, number>> = {
  Fetch: 8,
  MirrorFetch: 8,
  MirrorFetchByName: 8,
  ListOffsets: 3,
  Metadata: 6,
  OffsetCommit: 4,
  OffsetFetch: 4,
  DescribeGroups: 2,
  ListGroups: 2,
  DescribeAcls: 1,
  DescribeConfigs: 2,
  DescribeLogDirs: 1,
}

export interface Link {
  /** The longest time for each way of a request. */
  readonly latencyMs: number
  /** One in this many requests loses its connection. */
  readonly failOneIn: number
  readonly fetchBytesMax: number
}

/** A real client whose requests go to the model instead of sockets. */
export function connect(cluster: SourceCluster, process: SimProcess, link: Link): Client {
  const { world } = cluster
  const { scheduler } = world
  const random = world.randomOf(`link of ${process.name}`)
  const brokers = new Map(BROKERS.map(id => [id, new SourceBroker(cluster, id, link.fetchBytesMax)]))
  const travel = (arrive: () => void) => scheduler.after(random.next() * link.latencyMs, process, 'network', arrive)
  const respond = (id: number, api: Api, request: unknown) => {
    const handle = brokers.get(id)!.handlers[api.name]
    if (handle === undefined) throw new Error(`the model does not answer ${api.name} requests`)
    const version = chooseVersion(cluster, api)
    scheduler.note(process.name, `${api.name} at broker ${id}`)
    return transmit(responseCodec(api, version), handle(transmit(requestCodec(api, version), request)))
  }
  const toBroker = (id: number, api: Api, request: unknown) =>
    new Promise((resolve, reject) => {
      travel(() => {
        if (random.next() * link.failOneIn < 1) {
          world.count('backup: connection lost', process.name)
          return reject(lostConnection())
        }
        const response = respond(id, api, request)
        const lateMs = brokers.get(id)!.takeDelayMs()
        if (lateMs === 0) travel(() => resolve(response))
        else if (lateMs < TIMEOUT_MS) scheduler.after(lateMs, process, 'network', () => resolve(response))
        else scheduler.after(TIMEOUT_MS, process, 'network', () => reject(lostConnection()))
      })
    })
  return createClient(cluster, toBroker)
}

export function lostConnection(): Failure {
  return new Failure('the connection was closed', Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION)
}

/** Returns the version of an API to use with this cluster, or -1 if its brokers lack the API. */
export function chooseVersion({ isOld, isKafka4 }: SourceCluster, api: Api): number {
  if (isOld) return OLD_VERSIONS[api.name] ?? -1
  return isKafka4 || !KAFKA_4_APIS.includes(api.name) ? (VERSIONS[api.name] ?? api.versions.to) : -1
}

/** Creates a real `Client` that sends all its requests through `send` instead of the network. */
export function createClient(
  cluster: SourceCluster,
  send: (id: number, api: Api, request: unknown) => Promise<unknown>,
): Client {
  const toBroker = (id: number, api: Api, request: unknown) =>
    chooseVersion(cluster, api) >= 0
      ? send(id, api, request)
      : Promise.reject(new Failure(`model:${id} lacks ${api.name}`, Status.FAILED, ErrorCode.UNSUPPORTED_VERSION))
  const security = { tls: null, mechanism: null }
  const settings = { timeoutMs: TIMEOUT_MS, bootstrap: [{ host: 'model', port: 1 }], security, network: {} }
  const client = new Client(settings as unknown as ClientSettings, () => {})
  return Object.assign(client, {
    toBroker,
    supports: (api: Api, version: number) => Promise.resolve(chooseVersion(cluster, api) >= version),
    toAny: (api: Api, request: unknown) => client.retrying(() => toBroker(BROKERS[0]!, api, request)),
    toCoordinator: (group: string, api: Api, request: unknown, outcomesOf: (response: unknown) => ApiOutcome[]) =>
      client.retrying(async () => {
        const { leader } = cluster.homeOf(group)
        if (leader < 0) throw refusal({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }, `group '${group}'`)
        const response = await toBroker(leader, api, request)
        for (const outcome of outcomesOf(response)) checked(outcome, `group '${group}'`)
        return response
      }),
  })
}

/** The receiver gets its own copy, with the defaults and only the fields of the version. */
export function transmit(codec: Codec<unknown, never>, message: unknown): never {
  const writer = new Writer()
  codec.write(writer, message as never)
  return codec.read(readerOf(writer.toBuffer())) as never
}
