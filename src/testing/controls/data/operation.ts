import { ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { yieldToOthers } from '../../../base/concurrency.js'
import { OperationError, TimeoutError } from '../../../base/errors.js'
import { Deadline, poll, Retry } from '../../../base/retry.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { type TopicConfig, topicConfigOf } from '../../../config/topic-config.js'
import { type ApiOutcome, Failure, isTemporary } from '../../../kafka-client/failure.js'
import { ledIn, NodeTransport } from '../../../kafka-client/node-transport.js'
import type { PartitionWithLeader } from '../../../kafka-client/transport.js'
import { type MetadataImage, ResourceType, type TopicImage } from '../../../metadata/image.js'
import { createNodeClock } from '../../../runtime/node/clock.js'
import { keepProcessAlive } from '../../../runtime/node/real-time.js'
import type { Millis } from '../../../runtime/ports.js'
import { printable } from '../../../runtime/text.js'
import type { WaitOptions } from './data-types.js'

/** The back-off between attempts. It is short, because every pause makes a test slower. */
const BACK_OFF = { firstMs: 1, factor: 1.1, maxMs: 25 }
/** The minimum wait for a response, even past the operation's deadline. So a timeout of 0 allows one attempt. */
const RESPONSE_MS_MIN = 1000
/** How long `catchUp` waits for the other nodes to get the newest metadata. A node that is cut off never does. */
const CATCH_UP_MS_MAX = 1000

/** Thrown by an attempt that should be retried. Its message says what is missing, and appears in the TimeoutError. */
export class NotYet extends Error {}

export interface OperationLimits {
  readonly timeoutMs: Millis
  readonly signal?: WaitOptions['signal'] | undefined
}

/**
 * Carries out one call such as `produce` or `records`: sends its requests, retries them, and enforces its timeout in
 * real time. It survives leader changes and node restarts, but fails once all nodes stop, so it cannot outlive a reset.
 */
export class Operation {
  readonly #title: string
  readonly #brokers: () => readonly Broker[]
  readonly #limits: OperationLimits
  readonly #deadline: Deadline
  readonly transport: NodeTransport
  #nodes: readonly Broker[]

  /** `title` is the prefix of error messages, such as "produce('orders')". */
  constructor(title: string, brokers: () => readonly Broker[], limits: OperationLimits) {
    this.#title = title
    this.#brokers = brokers
    this.#limits = limits
    this.#nodes = brokers().filter(node => node.isServing)
    this.#deadline = new Deadline(limits.timeoutMs)
    this.transport = new NodeTransport(id => this.nodes.find(({ nodeId }) => nodeId === id) ?? this.node, {
      clock: createNodeClock(),
      timeoutMs: limits.timeoutMs,
      isLate: waitedMs => this.leftMs <= 0 && waitedMs > RESPONSE_MS_MIN,
    })
  }

  /** Runs the work, and keeps the process alive meanwhile. */
  async run<T>(work: (operation: Operation) => Promise<T>): Promise<T> {
    const release = keepProcessAlive()
    this.restartTimeout()
    try {
      const result = await work(this)
      // Always yield to the event loop. A read may need no I/O, so a polling test could starve broker and clients.
      await yieldToOthers()
      return result
    } finally {
      release()
    }
  }

  /** The serving nodes of this process. Throws if the call was aborted, or if the nodes were stopped or reset. */
  get nodes(): readonly Broker[] {
    this.#expectRunning()
    return this.#nodes
  }

  #expectRunning(): void {
    const { signal } = this.#limits
    if (signal?.aborted) throw signal.reason ?? this.error('aborted')
    const current = this.#brokers().filter(node => node.isServing)
    if (!current.some(node => this.#nodes.includes(node))) throw this.error('the broker was stopped or reset')
    this.#nodes = current
  }

  /** The node with the newest metadata. The metadata of a node that is cut off may be stale. */
  get node(): Broker {
    return this.nodes.reduce((best, node) => (node.parts!.image().offset > best.parts!.image().offset ? node : best))
  }

  get image(): MetadataImage {
    return this.node.parts!.image()
  }

  get config(): BrokerConfig {
    return this.node.parts!.config()
  }

  topicConfig(name: string): TopicConfig {
    return topicConfigOf(this.config, this.image.configs.of(ResourceType.TOPIC, name))
  }

  /** The time of the brokers, which may be virtual. */
  get wallTime(): Millis {
    const { clock, dataClock = clock } = this.node.parts!.ports
    return Math.floor(dataClock.wallTime())
  }

  get leftMs(): Millis {
    return this.#deadline.leftMs
  }

  /** Starts the timeout anew. Call it after progress, so that large inputs do not need a longer timeout. */
  restartTimeout(): void {
    this.#deadline.restart()
  }

  error(message: string): Error {
    return new OperationError(`${this.#title}: ${printable(message)}`)
  }

  /** Throws if a result has an error code: NotYet if the error is retriable, and OperationError otherwise. */
  expect({ errorCode, errorMessage }: ApiOutcome, subject: string): void {
    if (errorCode === ErrorCode.NONE) return
    const message = `${subject}: ${errorName(errorCode)}${errorMessage ? ` (${errorMessage})` : ''}`
    throw isRetriable(errorCode) ? new NotYet(printable(message)) : this.error(message)
  }

  /** Repeats an attempt while it throws NotYet. `details` adds to the message of the TimeoutError. */
  retry<T>(attempt: () => T | Promise<T>, details: () => string | Promise<string> = () => ''): Promise<T> {
    const giveUp = async ({ message }: Error) =>
      new TimeoutError(`${this.#title} timed out after ${this.#limits.timeoutMs} ms: ${message}${await details()}`)
    const policy = { backOff: BACK_OFF, isTemporary: (error: unknown) => error instanceof NotYet, giveUp }
    return new Retry(this.#deadline, policy).run(() => attempt())
  }

  /** Returns a partition with its current leader. A partition of a deleted topic has no leader. */
  led({ name, id }: TopicImage, partition: number): PartitionWithLeader & { readonly topicId: string } {
    return { ...ledIn(this.image.topics.byId(id), name, partition), topicId: id }
  }

  /** Sends a request to the leader of partitions. Throws NotYet if there is none, or if it changes. */
  toLeader<Q extends Fields, R extends Fields>(
    partitions: readonly PartitionWithLeader[],
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    return this.transport.toLeader(partitions, api, request).catch(this.#rethrow)
  }

  /** Sends a request to a broker. Throws NotYet if the broker does not respond. */
  call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    return this.transport.toBroker(nodeId, api, request).catch(this.#rethrow)
  }

  /** Awaits a response from a service such as the schema registry. Throws NotYet if it comes too late. */
  response<T>(response: Promise<T>, peer: string): Promise<T> {
    return this.transport.response(response, peer, () => true).catch(this.#rethrow)
  }

  /** Sends a request to the active controller. Throws NotYet if no controller responds. */
  callController<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    return this.#askController(node => node.callController(api, request))
  }

  /** Waits until `image` has all committed metadata. Then gives the other nodes a short time to catch up too. */
  async catchUp(): Promise<void> {
    await this.retry(() => this.#askController(node => node.catchUp()))
    const { offset } = this.image
    const isBehind = (node: Broker): boolean =>
      node.activeControllerId !== -1 && node.parts!.publisher.publishedOffset < offset
    await poll(CATCH_UP_MS_MAX, BACK_OFF.firstMs, () => !this.nodes.some(isBehind))
  }

  #askController<T>(ask: (node: Broker) => Promise<T>): Promise<T> {
    const epochOf = (node: Broker): number => node.parts!.quorum.leaderPlace.epoch
    const find = (): Broker =>
      this.nodes.filter(node => node.activeControllerId === node.nodeId).sort((a, b) => epochOf(b) - epochOf(a))[0] ??
      this.node
    const sender = find()
    return this.transport.response(ask(sender), 'the active controller', () => find() === sender).catch(this.#rethrow)
  }

  /** Converts a Failure of the transport to NotYet or OperationError. */
  readonly #rethrow = (error: unknown): never => {
    if (!(error instanceof Failure)) throw error
    throw isTemporary(error) ? new NotYet(printable(error.message)) : this.error(error.message)
  }
}
