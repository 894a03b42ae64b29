import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import type { Api, DecodedFields, Encodable, Fields, ResponseOutputOf } from '#protocol/schema.js'
import { Deadline, Retry } from '../base/retry.js'
import { REMOTE_METADATA_TOPIC } from '../config/tiering/tiering-settings.js'
import { type Address, addressText } from '../runtime/host-addresses.js'
import { type ClientSettings, Connections, isChange } from './connections.js'
import { type ApiOutcome, checked, Failure, hasCode, refusal, Status } from './failure.js'
import { inOrder, leaderless, type Topic } from './partitions.js'
import { brokerTimeoutOf, type PartitionWithLeader, REQUEST_RETRIES, type Transport } from './transport.js'

export const SECURITY_HINT = '. If the listener uses TLS or SASL, add --command-config FILE'

export type ClusterMetadata = ResponseOutputOf<typeof Metadata>

/** The DescribeCluster request that lists the controllers. */
export const CONTROLLERS_REQUEST = { includeClusterAuthorizedOperations: false, endpointType: 2 }
/** The ApiVersions request, whose response also has the feature levels. */
export const VERSIONS_REQUEST = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' }

interface Derived {
  readonly from: Client
  readonly tag: Tagged | null
  readonly isOfControllers: boolean
}

interface Routes {
  brokers: ReadonlyMap<number, Address>
  /** The broker that last answered `toAny`. It is tried first the next time. */
  known: Address | null
}

/** Finds the broker for each request, and retries. Uses only Kafka's public protocol. */
export class Client implements Transport {
  readonly timeoutMs: number
  readonly #settings: ClientSettings
  readonly #connections: Connections
  readonly #onRetry: (reason: string) => void
  readonly #routes: Routes
  readonly #tag: Tagged | null
  readonly #isOfControllers: boolean

  /** Only `withTag` and `ofControllers` pass `derived`. */
  constructor(settings: ClientSettings, onRetry: (reason: string) => void, derived?: Derived) {
    this.timeoutMs = settings.timeoutMs
    this.#settings = settings
    this.#connections = derived ? derived.from.#connections : new Connections(settings)
    this.#routes = derived ? derived.from.#routes : { brokers: new Map(), known: null }
    this.#tag = derived?.tag ?? null
    this.#isOfControllers = derived?.isOfControllers ?? false
    this.#onRetry = onRetry
  }

  /** Returns a client on the same connections that adds a tagged field to each request that changes something. */
  withTag(tag: Tagged): Client {
    return new Client(this.#settings, this.#onRetry, { from: this, tag, isOfControllers: this.#isOfControllers })
  }

  /** Returns a client on the same connections for bootstrap servers that are controllers, which serve no Metadata. */
  ofControllers(): Client {
    return new Client(this.#settings, this.#onRetry, { from: this, tag: this.#tag, isOfControllers: true })
  }

  /** An address of the cluster, for messages. */
  get address(): string {
    return addressText(this.#routes.known ?? this.#settings.bootstrap[0]!)
  }

  /** The SASL mechanism with which this client logs in, or null. */
  get mechanism(): ClientSettings['security']['mechanism'] {
    return this.#settings.security.mechanism
  }

  /** Whether the connections use TLS or SASL. */
  get isSecured(): boolean {
    const { tls, mechanism } = this.#settings.security
    return tls !== null || mechanism !== null
  }

  get brokerTimeoutMs(): number {
    return brokerTimeoutOf(this)
  }

  retry(signal?: AbortSignal): Retry {
    const onRetry = ({ message }: Error) => this.#onRetry(message)
    return new Retry(new Deadline(this.timeoutMs), { ...REQUEST_RETRIES, signal, onRetry })
  }

  /** Repeats `attempt` after temporary errors, until the timeout. */
  retrying<T>(attempt: () => Promise<T>): Promise<T> {
    return this.retry().run(attempt)
  }

  async topics(names: readonly string[] | null): Promise<Topic[]> {
    const { topics } = await this.metadata(names)
    return topics.filter(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION).map(topicOf)
  }

  /** Reads the metadata of the named topics, or of all if `names` is null. Never creates a topic. */
  async metadata(names: readonly string[] | null, tag?: Tagged): Promise<ClusterMetadata> {
    const topics = names?.map(name => ({ name })) ?? null
    const metadata = await this.toAny(Metadata, { topics, allowAutoTopicCreation: false, ...tag })
    this.#routes.brokers = new Map(metadata.brokers.map(broker => [broker.nodeId, broker]))
    return metadata
  }

  /** Whether a broker of the cluster serves this version of an API, or a later one. */
  supports({ key }: Pick<Api, 'key'>, version: number): Promise<boolean> {
    return this.retrying(async () => {
      await this.metadata([])
      const { apiKeys } = await this.#connections.open(this.#routes.known!, Metadata.name)
      return apiKeys.some(({ apiKey, maxVersion }) => apiKey === key && maxVersion >= version)
    })
  }

  /** Sends an idempotent request to any broker, with retries. Fails at once if no broker has ever responded. */
  toAny<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    return this.retrying(async () => {
      const { bootstrap } = this.#settings
      const addresses = [this.#routes.known ?? [], bootstrap, [...this.#routes.brokers.values()]].flat()
      const reasons: string[] = []
      for (const address of new Map(addresses.map(one => [addressText(one), one])).values()) {
        try {
          const response = await this.toAddress(address, api, request)
          this.#routes.known = address
          return response
        } catch (error) {
          if (!hasCode(error, ErrorCode.NETWORK_EXCEPTION)) throw error
          reasons.push((error as Error).message)
        }
      }
      const reason = reasons.join('; ')
      if (this.#routes.known !== null) throw new Failure(reason, Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION)
      const mayNeedConfig = !this.isSecured && !reason.startsWith('cannot connect')
      const hint = mayNeedConfig ? SECURITY_HINT : ''
      throw new Failure(reason + hint, Status.UNREACHABLE)
    })
  }

  /** Sends a request once to a broker that the last call of `metadata` has listed. */
  async toBroker<Q extends Fields, R extends Fields>(id: number, api: Api<Q, R>, request: Encodable<Q>) {
    const address = this.#routes.brokers.get(id)
    if (address === undefined) throw refusal({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }, `broker ${id}`)
    return this.toAddress(address, api, request)
  }

  /** Sends a request once to an address, such as that of a controller or a fenced broker. */
  toAddress<Q extends Fields, R extends Fields>(address: Address, api: Api<Q, R>, request: Encodable<Q>) {
    const isTagged = this.#tag !== null && isChange(api.name)
    return this.#connections.send(address, api, isTagged ? { ...request, ...this.#tag } : request)
  }

  async toLeader<Q extends Fields, R extends Fields>(
    [first]: readonly PartitionWithLeader[],
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    if (first!.leader === null) throw leaderless(first!)
    return this.toBroker(first!.leader, api, request)
  }

  /** Sends a request to a group's coordinator. Rejects if `outcomesOf` finds an error in the response. */
  toCoordinator<Q extends Fields, R extends Fields>(
    group: string,
    api: Api<Q, R>,
    request: Encodable<Q>,
    outcomesOf: (response: DecodedFields<R>) => readonly ApiOutcome[],
  ): Promise<DecodedFields<R>> {
    const subject = `group '${group}'`
    return this.retrying(async () => {
      const coordinator = checked(await this.toAny(FindCoordinator, { key: group }), subject)
      const response = await this.toAddress(coordinator, api, request)
      for (const outcome of outcomesOf(response)) checked(outcome, subject)
      return response
    })
  }

  /** Sends a change to the controller. It retries only if the change has certainly not taken effect. */
  toController<Q extends Fields, R extends Fields>(
    subject: string,
    api: Api<Q, R>,
    request: Encodable<Q>,
    outcomesOf: (response: DecodedFields<R>) => readonly ApiOutcome[],
  ): Promise<DecodedFields<R>> {
    return this.retrying(async () => {
      const address = (await this.#findController()) ?? this.#routes.known!
      await this.#connections.open(address, api.name)
      try {
        const response = await this.toAddress(address, api, request)
        for (const outcome of outcomesOf(response)) checked(outcome, subject)
        return response
      } catch (error) {
        // These error codes are normally retried, so throw without the code. A retry could change a topic that someone
        // has just created under the same name.
        if (hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)) {
          throw new Failure((error as Error).message)
        }
        if (!hasCode(error, ErrorCode.NETWORK_EXCEPTION, ErrorCode.REQUEST_TIMED_OUT)) throw error
        throw new Failure(
          `${api.name} may or may not have taken effect: ${(error as Error).message}`,
          Status.UNREACHABLE,
        )
      }
    })
  }

  async #findController(): Promise<Address | undefined> {
    if (!this.#isOfControllers) {
      const { controllerId } = await this.metadata([])
      return this.#routes.brokers.get(controllerId)
    }
    const { controllerId, brokers } = checked(await this.toAny(DescribeCluster, CONTROLLERS_REQUEST), 'the controllers')
    return brokers.find(({ brokerId }) => brokerId === controllerId)
  }

  close(): void {
    this.#connections.close()
  }
}

export function topicOf(metadata: ClusterMetadata['topics'][number]): Topic {
  const name = metadata.name ?? ''
  const partitions = checked(metadata, `topic '${name}'`).partitions.map(one => ({
    topic: name,
    partition: one.partitionIndex,
    leader: one.leaderId < 0 ? null : one.leaderId,
    replicas: one.replicaNodes,
    isr: one.isrNodes,
  }))
  const isInternal = metadata.isInternal || name === REMOTE_METADATA_TOPIC
  return { name, id: metadata.topicId, isInternal, partitions: inOrder(partitions) }
}
