import { ApiError, ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { CreateTopics, type CreateTopicsRequest, type CreateTopicsResponse } from '#protocol/messages/create-topics.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, type TopicClient, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import type { MetadataPublisher } from '../../metadata/publisher.js'
import type { ControllerChannel } from '../../peers/controller-channel.js'
import type { Forwarder } from '../../peers/forwarder.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'

/** The pause after NOT_CONTROLLER, unless new metadata arrives earlier. */
const RETRY_MS: Millis = 100
/** For this long after the start of this broker, the other brokers of a new cluster may still be starting. */
const FORMING_MS: Millis = 30_000

/** What fails without each internal topic, and the option that sets its replication factor. */
const INTERNAL_USES = new Map([
  [OFFSETS_TOPIC, { feature: 'consumer groups', option: 'offsets.topic.replication.factor' }],
  [TRANSACTION_TOPIC, { feature: 'transactions', option: 'transaction.state.log.replication.factor' }],
  [SHARE_TOPIC, { feature: 'share groups', option: 'share.coordinator.state.topic.replication.factor' }],
])
/** Results that say nothing about the topic or the cluster, or that are logged elsewhere. */
const UNREMARKABLE: readonly number[] = [
  ErrorCode.NONE,
  ErrorCode.TOPIC_ALREADY_EXISTS,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

export interface TopicRequestsParts {
  readonly forwarder: Pick<Forwarder, 'forward'>
  readonly channel: ControllerChannel
  readonly publisher: Pick<MetadataPublisher, 'image' | 'publishedOffset' | 'beginWait'>
  readonly clock: Clock
  readonly logger: Logger
  /** The number of controllers in this node's config. Most clusters have at least as many brokers. */
  readonly controllerCount: number
}

/** Sends CreateTopics requests for automatically created topics. The active controller authorizes them as usual. */
export class TopicRequests {
  readonly #parts: TopicRequestsParts
  /** The internal topics whose denied creation has already been logged. */
  readonly #reported = new Set<string>()
  readonly #refusals: OnceLog
  readonly #earlyRefusals: OnceLog
  readonly #formingUntil: Millis

  constructor(parts: TopicRequestsParts) {
    this.#parts = parts
    this.#refusals = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
    this.#earlyRefusals = new OnceLog(parts.clock, (fields, message) => parts.logger.info(fields, message))
    this.#formingUntil = parts.clock.now() + FORMING_MS
  }

  /**
   * Sends the request with the principal of `client`, or with this broker's if `client` is null. Resolves when the
   * published metadata has the topics.
   */
  async send(request: CreateTopicsRequest, client: TopicClient | null): Promise<CreateTopicsResponse> {
    if (client === null) return this.#sendOwn(request)
    const { correlationId, clientId, session } = client
    const header = { apiVersion: CreateTopics.versions.to, correlationId, clientId, session }
    const response = await this.#parts.forwarder.forward(CreateTopics, header, request)
    for (const topic of response.topics) this.#explain(topic, { clientId })
    return response
  }

  /** Logs why a topic was refused, because the responses to Metadata and FindCoordinator do not tell the client. */
  #explain({ name, errorCode, errorMessage }: CreateTopicsResponse['topics'][number], fields: object): void {
    if (UNREMARKABLE.includes(errorCode) || isRetriable(errorCode)) return
    const use = INTERNAL_USES.get(name)
    const what = use ? `${use.feature} fail, because ${name} cannot be created` : 'cannot create a topic automatically'
    const option = use?.option ?? 'default.replication.factor'
    const lacksBrokers = errorCode === ErrorCode.INVALID_REPLICATION_FACTOR
    if (lacksBrokers && this.#isClusterForming()) {
      this.#earlyRefusals.warn(fields, `cannot create ${use ? name : 'topics'} until more brokers have started`)
      return
    }
    const remedy = lacksBrokers ? ` Start more brokers, or lower ${option} and restart.` : ''
    this.#refusals.warn(fields, `${what}: ${errorMessage ?? errorName(errorCode)}${remedy}`)
  }

  /** Whether the cluster seems to be new, with brokers that have yet to register. Clients often start at that time. */
  #isClusterForming(): boolean {
    const { clock, publisher, controllerCount } = this.#parts
    return clock.now() < this.#formingUntil && publisher.image.cluster.brokers.size < controllerCount
  }

  async #sendOwn(request: CreateTopicsRequest): Promise<CreateTopicsResponse> {
    const { channel, publisher, clock } = this.#parts
    const deadline = clock.now() + request.timeoutMs
    let response = await channel.call(CreateTopics, request, deadline)
    // Retry here if a topic has NOT_CONTROLLER. The channel retries only if the whole response has that error.
    while (response.topics.some(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER)) {
      await this.#nextMetadata(clock.now() + RETRY_MS)
      response = await channel.call(CreateTopics, request, deadline)
    }
    // Tiered storage and dead-letter queues report the failures of their own topics.
    for (const topic of response.topics) if (INTERNAL_USES.has(topic.name)) this.#explain(topic, {})
    for (const { name, errorCode } of response.topics) {
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.#report(name)
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) continue
      while (publisher.image.topics.byName(name) === undefined && clock.now() < deadline) {
        await this.#nextMetadata(deadline)
      }
      // A new topic appears in the image before the metadata subscribers create its replicas, so wait for them too.
      if (publisher.publishedOffset < publisher.image.offset) await this.#nextMetadata(deadline)
    }
    return response
  }

  /** Waits until more metadata is published, or until the deadline. */
  #nextMetadata(deadline: Millis): Promise<void> {
    const { publisher, clock } = this.#parts
    const wait = publisher.beginWait(publisher.publishedOffset + 1)
    return new Promise((resolve, reject) => {
      const timer = clock.at(deadline, () => {
        wait.cancel()
        resolve()
      })
      const onStop = (): void => reject(new ApiError(ErrorCode.BROKER_NOT_AVAILABLE, 'the node is stopping'))
      wait.reached.finally(() => timer.cancel()).then(resolve, onStop)
    })
  }

  #report(topic: string): void {
    if (this.#reported.has(topic)) return
    this.#reported.add(topic)
    const message = 'cannot create an internal topic: the principal of this broker needs CREATE on the cluster'
    this.#parts.logger.error({ topic }, message)
  }
}
