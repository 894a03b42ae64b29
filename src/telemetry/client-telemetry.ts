import { ApiError, ErrorCode, ProtocolError } from '#protocol/errors.js'
import type { GetTelemetrySubscriptionsResponse } from '#protocol/messages/get-telemetry-subscriptions.js'
import type { PushTelemetryRequest } from '#protocol/messages/push-telemetry.js'
import { compressionCodeOf, compressionTypeOf, decompress } from '#protocol/records/compression/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { concurrentMapOrder, javaHash } from '../base/java-order.js'
import { type MetadataImage, ResourceType } from '../metadata/image.js'
import { OnceLog } from '../runtime/once-log.js'
import type { Clock, Logger, Millis, Random } from '../runtime/ports.js'
import { ClientInstance } from './client-instance.js'
import { PushedMetrics } from './pushed-metrics.js'
import { compileSubscription, matchSubscriptions, type Subscription, type TelemetryClient } from './subscriptions.js'

/**
 * The maximum number of tracked client instances. Beyond it, the least recently used one is evicted. An evicted client
 * can keep pushing, because its subscription id stays the same.
 */
export const INSTANCES_MAX = 16_384
const RESERVED_IDS = [ZERO_UUID, 'AAAAAAAAAAAAAAAAAAAAAQ']
/** The accepted compression types, in order of preference. */
const COMPRESSIONS = ['zstd', 'lz4', 'gzip', 'snappy'] as const
/** How long the last metrics of a closed client are kept, so that a scrape or an export still sees them. */
const LAST_VALUES_MS: Millis = 120_000

export interface ClientTelemetryParts {
  readonly image: () => Pick<MetadataImage, 'changeNumber' | 'configs'>
  /** `telemetry.max.bytes`. It applies before and after decompression. */
  readonly bytesMax: number
  /** Whether the metrics are exported. If not, pushes are accepted and dropped. */
  readonly isExported: () => boolean
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

interface KnownInstance {
  readonly instance: ClientInstance
  readonly subscriptions: readonly Subscription[]
  readonly expiresAt: Millis
  stopWatching: () => void
}

/** Tells clients which metrics to push, and receives them (KIP-714). Rejects invalid requests with ApiError. */
export class ClientTelemetry {
  readonly metrics = new PushedMetrics()
  readonly #parts: ClientTelemetryParts
  readonly #warnings: OnceLog
  /** The client instances by id, least recently used first. */
  readonly #instances = new Map<string, KnownInstance>()
  #subscriptions: Promise<readonly Subscription[]> = Promise.resolve([])
  #compiledText = ''
  #checkedChange = -1

  constructor(parts: ClientTelemetryParts) {
    this.#parts = parts
    this.#warnings = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
  }

  async subscribe(givenId: string, client: TelemetryClient): Promise<GetTelemetrySubscriptionsResponse> {
    const { random, clock, bytesMax } = this.#parts
    const clientInstanceId = givenId === ZERO_UUID ? random.uuid() : givenId
    const instance = await this.#ensureInstance(clientInstanceId, client)
    const errorCode = instance.ask(clock.now())
    if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode)
    const { id, intervalMs, prefixes } = instance.subscription
    return {
      errorCode,
      clientInstanceId,
      subscriptionId: id,
      acceptedCompressionTypes: COMPRESSIONS.map(compressionCodeOf),
      pushIntervalMs: intervalMs,
      telemetryMaxBytes: bytesMax,
      deltaTemporality: true,
      requestedMetrics: prefixes,
    }
  }

  async push(request: PushTelemetryRequest, client: TelemetryClient): Promise<void> {
    const { clock, bytesMax, isExported } = this.#parts
    const { clientInstanceId: instanceId } = request
    if (RESERVED_IDS.includes(instanceId)) throw new ApiError(ErrorCode.INVALID_REQUEST)
    const instance = await this.#ensureInstance(instanceId, client)
    const errorCode = instance.push(request, bytesMax, clock.now())
    if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode)
    if (request.metrics.length === 0) return
    const compression = compressionTypeOf(request.compressionType)
    const clientId = client.clientId ?? ''
    const { prefixes } = instance.subscription
    const expiresAt = clock.now() + (request.terminating ? LAST_VALUES_MS : instance.lifetimeMs)
    try {
      const bytes = decompress(compression, request.metrics, bytesMax)
      if (isExported()) this.metrics.add({ instanceId, clientId, prefixes, bytes, expiresAt }, clock.now())
    } catch (error) {
      if (!(error instanceof InvalidRecordError || error instanceof ProtocolError)) throw error
      const fields = { clientAddress: client.clientAddress, reason: error.message }
      this.#warnings.warn(fields, 'refused client metrics that are damaged or exceed telemetry.max.bytes')
      throw new ApiError(ErrorCode.INVALID_RECORD)
    }
  }

  /**
   * Gets or creates a client's state. The state is discarded when it expires, when the subscriptions change, or when
   * the connection that created it closes.
   */
  async #ensureInstance(id: string, client: TelemetryClient): Promise<ClientInstance> {
    const subscriptions = await this.#currentSubscriptions()
    const now = this.#parts.clock.now()
    const before = this.#instances.get(id)
    if (before?.subscriptions === subscriptions && now < before.expiresAt) {
      this.#instances.delete(id)
      this.#instances.set(id, { ...before, expiresAt: now + before.instance.lifetimeMs })
      return before.instance
    }
    const instance = new ClientInstance(matchSubscriptions(subscriptions, id, client))
    this.#forget(id)
    if (this.#instances.size === INSTANCES_MAX) this.#forget(this.#instances.keys().next().value!)
    const known = { instance, subscriptions, expiresAt: now + instance.lifetimeMs, stopWatching: () => {} }
    this.#instances.set(id, known)
    known.stopWatching = client.onClose(() => this.#instances.delete(id))
    return instance
  }

  #forget(id: string): void {
    this.#instances.get(id)?.stopWatching()
    this.#instances.delete(id)
  }

  #currentSubscriptions(): Promise<readonly Subscription[]> {
    const { image, logger } = this.#parts
    const { changeNumber, configs } = image()
    if (changeNumber === this.#checkedChange) return this.#subscriptions
    this.#checkedChange = changeNumber
    const names = concurrentMapOrder(configs.resourceNames(ResourceType.CLIENT_METRICS).toSorted(), javaHash)
    const configOf = (name: string) => configs.of(ResourceType.CLIENT_METRICS, name)
    const text = JSON.stringify(names.map(name => [name, ...configOf(name)]))
    if (text !== this.#compiledText) {
      this.#compiledText = text
      this.#subscriptions = Promise.all(names.map(name => compileSubscription(name, configOf(name), logger)))
    }
    return this.#subscriptions
  }
}
