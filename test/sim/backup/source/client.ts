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
const VERSIONS: Readonly<Record<string, number>> = { Fetch: 12, Metadata: 12, OffsetCommit: 8, OffsetFetch: 9 }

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
    const version = chooseVersion(api)
    scheduler.note(process.name, `${api.name} at broker ${id}`)
    return transmit(responseCodec(api, version), handle(transmit(requestCodec(api, version), request)))
  }
  const toBroker = (id: number, api: Api, request: unknown) =>
    new Promise((resolve, reject) => {
      travel(() => {
        if (random.next() * link.failOneIn < 1) {
          world.count('backup: connection lost', process.name)
          return reject(new Failure('the connection was closed', Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION))
        }
        const response = respond(id, api, request)
        travel(() => resolve(response))
      })
    })
  return createClient(cluster, toBroker)
}

export function chooseVersion(api: Api): number {
  return VERSIONS[api.name] ?? api.versions.to
}

/** A real client that sends all its requests through `toBroker`. */
export function createClient(
  cluster: SourceCluster,
  toBroker: (id: number, api: Api, request: unknown) => Promise<unknown>,
): Client {
  const settings = { timeoutMs: TIMEOUT_MS, bootstrap: [{ host: 'model', port: 1 }], network: {} }
  const client = new Client(settings as unknown as ClientSettings, () => {})
  return Object.assign(client, {
    toBroker,
    supports: (_api: Api, _version: number) => Promise.resolve(!cluster.isOld),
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
