import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { Metadata, type MetadataResponse } from '#protocol/messages/metadata.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { type Peer, PeerError } from '#src/peers/peer.js'
import { connectTo } from '../support/cluster-client.js'
import { until } from '../support/wait.js'

const CONNECT_MS_MAX = 1000
const METADATA_VERSION = 12
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA'

/** An error response. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError'
  readonly code: number

  constructor(what: string, code: number, message?: string | null) {
    super(`${what} answered ${code}${message === undefined || message === null ? '' : `: ${message}`}`)
    this.code = code
  }
}

export interface ClientOptions {
  readonly name: string
  /** host:port of each node. */
  readonly addresses: readonly string[]
  /** After this time without a response, the connection is closed, ms. */
  readonly requestTimeoutMs: number
}

/** A client with a connection to each node. It shows which node leads what, and never retries by itself. */
export class ClusterClient {
  readonly #options: ClientOptions
  readonly #peers = new Map<string, Promise<Peer>>()
  #next = 0
  #isFresh = false
  /** The address of each node from the last metadata. */
  readonly #brokers = new Map<number, string>()
  /** By topic-partition. A disconnected node may report an old leader, so the highest epoch counts. */
  readonly #leaders = new Map<string, { readonly leaderId: number; readonly epoch: number }>()

  constructor(options: ClientOptions) {
    this.#options = options
    this.#next = options.name.length % options.addresses.length
  }

  get addresses(): readonly string[] {
    return this.#options.addresses
  }

  close(): void {
    for (const peer of this.#peers.values())
      peer.then(
        open => open.close(),
        () => {},
      )
    this.#peers.clear()
  }

  /** A connection to an address. Rejects with PeerError. */
  async peer(address: string): Promise<Peer> {
    const known = this.#peers.get(address)
    if (known !== undefined) {
      const open = await known.catch(() => null)
      if (open !== null && !open.isClosed) return open
      if (this.#peers.get(address) === known) this.#peers.delete(address)
      else return this.peer(address)
    }
    const { name: clientId, requestTimeoutMs } = this.#options
    const made = connectTo(address, { clientId, connectTimeoutMs: CONNECT_MS_MAX, requestTimeoutMs })
    made.catch(() => {})
    this.#peers.set(address, made)
    return made
  }

  /** Sends a request to any node. If it does not respond, the next call uses another one. */
  async ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const turn = this.#next
    const address = this.addresses[turn % this.addresses.length]!
    try {
      const peer = await this.peer(address)
      return await peer.send(api, version, request)
    } catch (error) {
      // If each of several concurrent failures counted, the client could return to the same dead node forever.
      this.#next = Math.max(this.#next, turn + 1)
      throw error
    }
  }

  /** Repeats a request until the response is the expected one. Throws after `msMax`. */
  async until<T>(what: string, msMax: number, ask: () => Promise<T | null>): Promise<T> {
    const isTemporary = (error: unknown) => error instanceof PeerError || error instanceof RefusedError
    return (await until(ask, answer => answer !== null, { what, timeoutMs: msMax, pause: 20, isTemporary }))!
  }

  /** Leaders and in-sync replicas of some or all topics, from any node. */
  async refresh(topics: readonly string[] | null = null): Promise<MetadataResponse> {
    const wanted = topics?.map(name => ({ name, topicId: NO_ID })) ?? null
    const answer = await this.ask(Metadata, METADATA_VERSION, { topics: wanted, allowAutoTopicCreation: false })
    this.#next++
    for (const { nodeId, host, port } of answer.brokers) this.#brokers.set(nodeId, `${host}:${port}`)
    for (const { name, partitions } of topics === null ? [] : answer.topics) {
      for (const { partitionIndex, leaderId, leaderEpoch: epoch } of partitions) {
        const key = `${name}-${partitionIndex}`
        if (epoch >= (this.#leaders.get(key)?.epoch ?? -1)) this.#leaders.set(key, { leaderId, epoch })
      }
    }
    this.#isFresh = true
    return answer
  }

  forget(): void {
    this.#isFresh = false
  }

  /** A connection to the leader of a partition. Rejects with PeerError if it is unknown or not reachable. */
  async leader(topic: string, partition: number): Promise<Peer> {
    if (!this.#isFresh) await this.refresh([topic])
    const leaderId = this.#leaders.get(`${topic}-${partition}`)?.leaderId ?? -1
    const address = this.#brokers.get(leaderId)
    if (address === undefined) {
      this.#isFresh = false
      throw new PeerError(`${topic}-${partition} has no leader (${leaderId})`)
    }
    return this.peer(address)
  }

  /** The active controller and the voters, from any node. */
  async quorum(): Promise<{ leaderId: number; voters: { id: number; directoryId: string; lag: number }[] }> {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    const answer = await this.ask(DescribeQuorum, 2, { topics })
    if (answer.errorCode !== 0) throw new RefusedError('DescribeQuorum', answer.errorCode, answer.errorMessage)
    const partition = answer.topics[0]?.partitions[0]
    if (partition === undefined || partition.errorCode !== 0) {
      throw new RefusedError('DescribeQuorum', partition?.errorCode ?? -1)
    }
    const { leaderId, currentVoters, observers } = partition
    const end = Math.max(...[...currentVoters, ...observers].map(({ logEndOffset }) => logEndOffset))
    const voters = currentVoters.map(({ replicaId: id, replicaDirectoryId: directoryId, logEndOffset }) => {
      return { id, directoryId, lag: end - logEndOffset }
    })
    return { leaderId, voters }
  }
}
