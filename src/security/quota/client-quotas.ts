import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import type { ClientQuotasImage, MetadataImage, QuotaEntityPart } from '../../metadata/image.js'
import type { Clock } from '../../runtime/ports.js'
import { OWN_SESSION, type Session } from '../session.js'
import { Meters } from './meters.js'
import { type MutationQuota, mutationQuota, NO_MUTATION_QUOTA, TokenBucket } from './mutation-quota.js'
import { type Meter, Rate, type Windows } from './rate.js'

export type RateName = 'producer_byte_rate' | 'consumer_byte_rate' | 'request_percentage'

/** A rate limit, and the meter that measures the usage of all clients that share the limit. */
export interface MeteredQuota<M extends Meter = Rate> {
  readonly perSecond: number
  readonly meter: M
}

/** The sender of a request, as quotas identify it. */
export interface QuotaClient {
  readonly session: Session
  readonly clientId: string | null
}

export interface QuotaServices {
  readonly quotas?: ClientQuotas
}

type Match = 'name' | 'default' | 'absent'

/** The combinations of user and client id for which a quota can be set. The first one that has a quota applies. */
const PRECEDENCE: readonly (readonly [user: Match, clientId: Match])[] = [
  ['name', 'name'],
  ['name', 'default'],
  ['name', 'absent'],
  ['default', 'name'],
  ['default', 'default'],
  ['default', 'absent'],
  ['absent', 'name'],
  ['absent', 'default'],
]

/** Client ids are cut to this length for quota tracking, so ids with the same long prefix share one quota. */
const METERED_ID_LENGTH_MAX = 512

export function quotaWindows(config: BrokerConfig): Windows {
  return { count: config.get('quota.window.num'), lengthMs: config.get('quota.window.size.seconds') * 1000 }
}

/** The quotas of users and client ids on this node. */
export class ClientQuotas implements MetadataSubscriber {
  readonly name = 'client quotas'
  readonly windows: Windows
  /** Whether the cluster has any quota. If not, requests skip all quota checks. */
  hasAny = false
  /** Increases whenever callers must discard the results of `rateOf` that they have cached. */
  version = 0
  readonly #clock: Clock
  readonly #rates: Readonly<Record<RateName, Meters<Rate>>>
  readonly #buckets: Meters<TokenBucket>
  #image: ClientQuotasImage | null = null

  constructor(config: BrokerConfig, clock: Clock) {
    this.#clock = clock
    this.windows = quotaWindows(config)
    const onDropped = (): void => void this.version++
    const rates = (): Meters<Rate> => new Meters(() => new Rate(this.windows), onDropped)
    this.#rates = { producer_byte_rate: rates(), consumer_byte_rate: rates(), request_percentage: rates() }
    const count = config.get('controller.quota.window.num')
    const lengthMs = config.get('controller.quota.window.size.seconds') * 1000
    this.#buckets = new Meters(() => new TokenBucket({ count, lengthMs }))
  }

  onMetadata(delta: MetadataDelta, { clientQuotas }: MetadataImage): void {
    this.#image = clientQuotas
    if (!delta.clientQuotasChanged) return
    this.hasAny = clientQuotas.all().next().done !== true
    this.version++
  }

  rateOf(name: RateName, client: QuotaClient): MeteredQuota | null {
    return this.#find(name, this.#rates[name], client)
  }

  /** Returns a client's `controller_mutation_rate` quota. With `isStrict`, exceeding it fails the request. */
  mutationsOf(client: QuotaClient, isStrict: boolean): MutationQuota {
    const quota = this.#find('controller_mutation_rate', this.#buckets, client)
    return quota === null ? NO_MUTATION_QUOTA : mutationQuota(quota.meter, quota.perSecond, isStrict)
  }

  #find<M extends Meter>(name: string, meters: Meters<M>, client: QuotaClient): MeteredQuota<M> | null {
    if (!this.hasAny || client.session === OWN_SESSION) return null
    const user = client.session.principal.name
    const clientId = client.clientId ?? ''
    for (const [byUser, byId] of PRECEDENCE) {
      // As in Kafka, a client without a client id matches no client-id quota, not even the default one.
      if (byId !== 'absent' && clientId === '') continue
      const entity = [...partOf('user', byUser, user), ...partOf('client-id', byId, clientId)]
      const perSecond = this.#image?.of(entity)?.quotas.get(name)
      if (perSecond === undefined) continue
      if (!Number.isFinite(perSecond)) return null
      // Key the meter by the actual names, so that a default quota applies to each user or client id separately.
      const meteredId = byId === 'absent' ? null : clientId.slice(0, METERED_ID_LENGTH_MAX)
      const key = JSON.stringify([byUser === 'absent' ? null : user, meteredId])
      return { perSecond, meter: meters.of(key, JSON.stringify(entity), this.#clock.now()) }
    }
    return null
  }
}

function partOf(entityType: string, match: Match, name: string): QuotaEntityPart[] {
  return match === 'absent' ? [] : [{ entityType, entityName: match === 'name' ? name : null }]
}
