import { Metadata } from '#protocol/messages/metadata.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Peer, PeerError } from '#src/peers/peer.js'
import type { Clock, Millis, Network } from '#src/runtime/ports.js'
import type { SeededRandom } from '../../support/random.js'
import type { SimProcess } from '../process.js'

export interface Address {
  readonly host: string
  readonly port: number
}

export interface ClientClock extends Clock {
  /** Resolves after this time. */
  sleep(ms: Millis): Promise<void>
}

export interface PartitionPlace {
  readonly leaderId: number
  readonly leaderEpoch: number
}

const METADATA_VERSION = 12

/** A Kafka client with cached metadata and a connection to each broker that it uses. */
export class ClusterClient {
  readonly process: SimProcess
  readonly clock: ClientClock
  readonly random: SeededRandom
  readonly clientId: string
  readonly #network: Network
  readonly #bootstrap: readonly Address[]
  readonly #peers = new Map<string, Promise<Peer>>()
  readonly #brokers = new Map<number, Address>()
  readonly #topics = new Map<string, readonly PartitionPlace[]>()
  #turn = 0
  connectTimeoutMs: Millis = 3000
  requestTimeoutMs: Millis = 15_000
  /** If any broker will do, asks them in turn. Random choices could meet the same sick broker many times in a row. */
  isRoundRobin = false
  /** Validates the records in a response. If it returns false, the request fails as if the connection had broken. */
  isUsable: ((host: string, apiKey: number, request: unknown, response: unknown) => boolean) | null = null

  constructor(
    process: SimProcess,
    clock: ClientClock,
    network: Network,
    random: SeededRandom,
    bootstrap: readonly Address[],
  ) {
    this.process = process
    this.clock = clock
    this.random = random
    this.clientId = process.name
    this.#network = network
    this.#bootstrap = bootstrap
  }

  /** A client in the same process whose requests do not wait behind those of this one. */
  withOwnConnections(): ClusterClient {
    const client = new ClusterClient(this.process, this.clock, this.#network, this.random, this.#bootstrap)
    client.isUsable = this.isUsable
    return client
  }

  get brokerIds(): readonly number[] {
    return [...this.#brokers.keys()]
  }

  /** Chooses the receiver of a request that any broker can answer; -1 stands for a bootstrap server. */
  anyBrokerId(): number {
    return this.isRoundRobin ? -1 : this.random.pick([-1, ...this.brokerIds])
  }

  #choose(addresses: readonly Address[]): Address {
    return this.isRoundRobin ? this.#bootstrap[this.#turn++ % this.#bootstrap.length]! : this.random.pick(addresses)
  }

  /** Sends a request to a broker, or to a bootstrap server if the broker is unknown. Rejects with PeerError. */
  async ask<Q extends Fields, R extends Fields>(
    brokerId: number,
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const address = this.#brokers.get(brokerId) ?? this.#choose(this.#bootstrap)
    return this.askAt(address, api, version, request)
  }

  async askAt<Q extends Fields, R extends Fields>(
    address: Address,
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const peer = await this.#peer(address)
    if (this.isUsable === null) return peer.send(api, version, request)
    const response = await peer.send(api, version, request)
    if (this.isUsable(address.host, api.key, request, response)) return response
    await this.pause(200)
    throw new PeerError(`${address.host} has sent damaged records`)
  }

  /**
   * Sends a request without a response. Rejects with PeerError once after the broker has closed the connection, which
   * is how it reports errors of such requests.
   */
  async tell<Q extends Fields, R extends Fields>(
    brokerId: number,
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<void> {
    const { host, port } = this.#brokers.get(brokerId) ?? this.#choose(this.#bootstrap)
    const name = `${host}:${port}`
    const known = await this.#peers.get(name)?.catch(() => null)
    if (known?.isClosed === true) {
      this.#peers.delete(name)
      throw new PeerError(`${name} has closed the connection`)
    }
    const peer = await this.#peer({ host, port })
    peer.sendOnly(api, version, request)
  }

  async #peer({ host, port }: Address): Promise<Peer> {
    const name = `${host}:${port}`
    const known = this.#peers.get(name)
    if (known !== undefined) {
      const peer = await known.catch(() => null)
      if (peer !== null && !peer.isClosed) return peer
      if (this.#peers.get(name) === known) this.#peers.delete(name)
      else return this.#peer({ host, port })
    }
    const { clientId, connectTimeoutMs, requestTimeoutMs } = this
    const options = { host, port, clientId, connectTimeoutMs, requestTimeoutMs }
    const connecting = Peer.connect(this.#network, this.clock, options)
    this.#peers.set(name, connecting)
    return connecting
  }

  /** Updates brokers and leaders. Rejects with PeerError. */
  async refresh(topics: readonly string[]): Promise<void> {
    const known = [...this.#brokers.values()]
    const address = this.#choose(known.length > 0 && this.random.below(3) > 0 ? known : this.#bootstrap)
    const answer = await this.askAt(address, Metadata, METADATA_VERSION, {
      topics: topics.map(name => ({ name })),
      allowAutoTopicCreation: false,
    })
    this.#brokers.clear()
    for (const { nodeId, host, port } of answer.brokers) this.#brokers.set(nodeId, { host, port })
    for (const { name, errorCode, partitions } of answer.topics) {
      if (errorCode !== 0 || name === null) continue
      const places: PartitionPlace[] = []
      for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
        const known = this.#topics.get(name)?.[partitionIndex]
        // Ignore the response of a broker with older metadata.
        places[partitionIndex] =
          known !== undefined && known.leaderEpoch > leaderEpoch ? known : { leaderId, leaderEpoch }
      }
      const before = this.#topics.get(name)
      if (before === undefined || before.length <= places.length) this.#topics.set(name, places)
    }
  }

  partitionCount(topic: string): number {
    return this.#topics.get(topic)?.length ?? 0
  }

  place(topic: string, partition: number): PartitionPlace | undefined {
    return this.#topics.get(topic)?.[partition]
  }

  /** The leader of a partition. Refreshes until one is known or `isOver` returns true. */
  async leaderOf(topic: string, partition: number, isOver: () => boolean): Promise<number | null> {
    while (!isOver()) {
      const place = this.place(topic, partition)
      if (place !== undefined && place.leaderId >= 0 && this.#brokers.has(place.leaderId)) return place.leaderId
      await this.refreshQuietly([topic])
      const again = this.place(topic, partition)
      if (again === undefined || again.leaderId < 0) await this.pause(100)
    }
    return null
  }

  /** Like `refresh`, but waits after a failure instead of rejecting. */
  async refreshQuietly(topics: readonly string[]): Promise<void> {
    try {
      await this.refresh(topics)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      await this.pause(100)
    }
  }

  /** Waits for about this time. */
  pause(ms: Millis): Promise<void> {
    return this.clock.sleep(ms / 2 + this.random.next() * ms)
  }

  close(): void {
    for (const peer of this.#peers.values()) {
      peer.then(
        open => open.close(),
        () => {},
      )
    }
    this.#peers.clear()
  }
}
