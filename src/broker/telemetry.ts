import type { GetTelemetrySubscriptionsResponse } from '#protocol/messages/get-telemetry-subscriptions.js'
import type { PushTelemetryRequest } from '#protocol/messages/push-telemetry.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { type MetadataImage, ResourceType } from '../metadata/image.js'
import type { ClientTelemetry, ClientTelemetryParts } from '../telemetry/client-telemetry.js'
import type { PushedMetrics } from '../telemetry/pushed-metrics.js'
import type { TelemetryClient } from '../telemetry/subscriptions.js'
import type { BrokerPorts } from './ports.js'

/** Loads the client telemetry module lazily, on the first telemetry request. */
export class Telemetry {
  /**
   * Whether the node exports metrics. The metrics collector also sets this, because the Docker image exports metrics
   * without any broker option.
   */
  isExported: boolean
  /** The metrics that clients have pushed. Null before the first telemetry request. */
  metrics: PushedMetrics | null = null
  readonly #parts: ClientTelemetryParts
  /**
   * True if the test controls are enabled and there is no OTLP endpoint. The HTTP server may then be running only for
   * the controls, and not to export metrics.
   */
  readonly #isForTests: boolean
  #loaded: Promise<ClientTelemetry> | null = null

  constructor(config: BrokerConfig, image: () => MetadataImage, { clock, random, logger }: BrokerPorts) {
    this.isExported = Boolean(config.get('http.listener') || config.get('metrics.otlp.endpoint'))
    this.#isForTests = config.get('http.controls.enable') && !config.get('metrics.otlp.endpoint')
    const bytesMax = config.get('telemetry.max.bytes')
    this.#parts = { image, bytesMax, isExported: () => this.isExported, clock, random, logger }
  }

  /**
   * Whether the node offers client metrics (KIP-714). A node for tests offers them only if a metrics subscription
   * exists. Otherwise every librdkafka client would get an instance id and log it, which clutters the output of tests.
   */
  get isAdvertised(): boolean {
    if (!this.#isForTests) return this.isExported
    return this.#parts.image().configs.resourceNames(ResourceType.CLIENT_METRICS).length > 0
  }

  async subscribe(instanceId: string, client: TelemetryClient): Promise<GetTelemetrySubscriptionsResponse> {
    return (await this.#load()).subscribe(instanceId, client)
  }

  async push(request: PushTelemetryRequest, client: TelemetryClient): Promise<void> {
    // Copy at most `bytesMax + 1` bytes. The extra byte is enough to detect and reject an oversized push.
    const metrics = Buffer.from(request.metrics.subarray(0, this.#parts.bytesMax + 1))
    return (await this.#load()).push({ ...request, metrics }, client)
  }

  #load(): Promise<ClientTelemetry> {
    this.#loaded ??= import('../telemetry/client-telemetry.js').then(loaded => {
      const logger = this.#parts.logger.child({ component: 'telemetry' })
      const telemetry = new loaded.ClientTelemetry({ ...this.#parts, logger })
      this.metrics = telemetry.metrics
      return telemetry
    })
    return this.#loaded
  }
}
