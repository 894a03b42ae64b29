import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import type { Api, DecodedFields, Encodable, Fields, ResponseOutputOf } from '#protocol/schema.js'
import { entryOf } from '../base/lists.js'
import { createDialer, type DialSecurity } from '../peers/dialer.js'
import { Peer, PeerError } from '../peers/peer.js'
import { type Address, addressText } from '../runtime/host-addresses.js'
import { createNodeClock } from '../runtime/node/clock.js'
import { createNodeNetwork } from '../runtime/node/network.js'
import type { Connection, Network, Timer } from '../runtime/ports.js'
import { checked, Failure, Status } from './failure.js'

/**
 * The version range to use for each of these APIs. Newer versions use topic ids or have a different structure. Older
 * versions auto-create topics or lack fields that the commands need.
 */
const VERSIONS: Readonly<Record<string, readonly [number, number]>> = {
  Produce: [3, 11],
  Fetch: [4, 12],
  MirrorFetch: [4, 13],
  MirrorFetchByName: [4, 12],
  ListOffsets: [2, 11],
  Metadata: [4, 12],
  OffsetCommit: [2, 8],
  OffsetFetch: [2, 9],
  FindCoordinator: [0, 3],
  InitProducerId: [0, 4],
  DescribeGroups: [0, 5],
  UpdateFeatures: [1, 2],
}

/**
 * Matches the APIs that may wait for another node. They get a separate connection, because responses arrive in order
 * and a slow one would delay all others.
 */
const CHANGES =
  /^(Create|Delete|Alter|Incremental|Elect|Update|Unregister|AddRaft|RemoveRaft|Produce|InitProducerId|OffsetCommit)/
const FORWARDED_READS = ['DescribeQuorum', 'ListPartitionReassignments', 'DescribeShareGroupOffsets']
const COORDINATOR_READS = /^(OffsetFetch|(List|Describe)(Groups|Transactions)|\w+GroupDescribe)$/
/** A connection serves one write to copies at a time, so overlapping writes use up to this many for each broker. */
const COPY_CONNECTIONS_MAX = 4

/** Whether requests of this API change something in the cluster. */
export function isChange(apiName: string): boolean {
  return CHANGES.test(apiName)
}

/** Whether a coordinator answers this read. It holds back its response until its earlier records are replicated. */
export function isCoordinatorRead(apiName: string): boolean {
  return COORDINATOR_READS.test(apiName)
}

/** Names the connection for an API. A mirror's fetches wait for records, and writes to copies wait for replication. */
function chooseConnection(apiName: string): string {
  if (apiName.startsWith('MirrorFetch')) return 'long polls'
  if (apiName === 'WriteCopies') return 'copies'
  if (isChange(apiName)) return 'changes'
  if (isCoordinatorRead(apiName)) return 'coordinator reads'
  return FORWARDED_READS.includes(apiName) ? 'forwarded reads' : 'reads'
}

export interface ClientSettings {
  readonly bootstrap: readonly Address[]
  readonly security: DialSecurity
  readonly clientId: string
  readonly timeoutMs: number
  /** The network to connect through. The default is that of Node.js. */
  readonly network?: Network
}

interface Link {
  readonly peer: Peer
  readonly apiKeys: ResponseOutputOf<typeof ApiVersions>['apiKeys']
}

/** The connections to each address, opened when a request needs them. */
export class Connections {
  readonly #settings: ClientSettings
  readonly #clock = createNodeClock()
  readonly #network: Network
  readonly #links = new Map<string, Promise<Link>>()
  /** For each address, the number of requests in progress on each connection for copies. */
  readonly #copyLoads = new Map<string, number[]>()
  /** The connections that are in their handshake. One to a hung broker would keep the process alive after `close`. */
  readonly #opening = new Set<Connection>()
  #isClosed = false

  constructor(settings: ClientSettings) {
    this.#settings = settings
    this.#network = settings.network ?? createNodeNetwork()
  }

  /** Sends a request in the highest version that both sides support. Rejects with Failure. */
  send<Q extends Fields, R extends Fields>(
    to: Address,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    if (api.name !== 'WriteCopies') return this.#send(to, api, request, 0)
    const loads = entryOf(this.#copyLoads, addressText(to), () => new Array<number>(COPY_CONNECTIONS_MAX).fill(0))
    const index = loads.indexOf(Math.min(...loads))
    loads[index]!++
    return this.#send(to, api, request, index).finally(() => loads[index]!--)
  }

  async #send<Q extends Fields, R extends Fields>(
    to: Address,
    api: Api<Q, R>,
    request: Encodable<Q>,
    index: number,
  ): Promise<DecodedFields<R>> {
    const { peer, apiKeys } = await this.open(to, api.name, index)
    const [from, until] = VERSIONS[api.name] ?? [api.versions.from, api.versions.to]
    const served = apiKeys.find(({ apiKey }) => apiKey === api.key)
    if (served === undefined || served.maxVersion < from || served.minVersion > until) {
      const hint = api.name === 'Metadata' ? '; use the address of a broker, not of a controller' : ''
      const message = `${addressText(to)} does not support ${api.name} requests${hint}`
      throw new Failure(message, Status.FAILED, ErrorCode.UNSUPPORTED_VERSION)
    }
    return peer.send(api, Math.min(served.maxVersion, until), request).catch(unreachable)
  }

  /** Opens the connection for an API, unless it is open. `index` chooses one if the API has several. */
  async open(address: Address, apiName: string, index = 0): Promise<Link> {
    const key = `${addressText(address)} ${chooseConnection(apiName)} ${index}`
    for (let known = this.#links.get(key); known !== undefined; known = this.#links.get(key)) {
      const link = await known
      if (!link.peer.isClosed) return link
      if (this.#links.get(key) === known) this.#links.delete(key)
    }
    if (this.#isClosed) throw new Failure('the command has ended')
    const link = this.#connect(address).catch(error => {
      this.#links.delete(key)
      return unreachable(error)
    })
    this.#links.set(key, link)
    return link
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#opening) connection.destroy()
    for (const link of this.#links.values()) link.then(({ peer }) => peer.close()).catch(() => {})
  }

  async #connect({ host, port }: Address): Promise<Link> {
    const { clientId, timeoutMs, security } = this.#settings
    const clock = this.#clock
    let limit: Timer | undefined
    let opened: Connection | undefined
    // Enforce the user's timeout on the TLS and SASL handshakes, because the dialer's own limit may be longer.
    const connect: Network['connect'] = async options => {
      const connection = await this.#network.connect(options)
      opened = connection
      this.#opening.add(connection)
      limit = clock.at(clock.now() + timeoutMs, () => connection.destroy())
      return connection
    }
    const dialer = createDialer({ network: { ...this.#network, connect }, clock, security: () => security })
    // Connecting may take a third of the timeout, so that time remains to try other brokers.
    const options = { host, port, clientId, connectTimeoutMs: Math.ceil(timeoutMs / 3), requestTimeoutMs: timeoutMs }
    let peer: Peer | undefined
    try {
      peer = await Peer.connect(dialer, clock, options).finally(() => limit?.cancel())
      return { peer, apiKeys: checked(await peer.send(ApiVersions, 0, {}), peer.address).apiKeys }
    } catch (error) {
      peer?.close()
      throw error
    } finally {
      this.#opening.delete(opened!)
    }
  }
}

function unreachable(error: unknown): never {
  throw error instanceof PeerError ? new Failure(error.message, Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION) : error
}
