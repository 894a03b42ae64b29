import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { hashMapOrder, javaHash, uuidHash } from '../base/java-order.js'
import { clientMetricsOptions } from '../config/client-metrics-options.js'
import type { ConfigMap } from '../config/layers.js'
import { parseValue } from '../config/values.js'
import { formatClientHost } from '../coordinator/group/member-id.js'
import { compileIdPattern, type IdPattern } from '../coordinator/transaction/id-pattern.js'
import type { RequestContext } from '../request/request-context.js'
import type { Logger, Millis } from '../runtime/ports.js'

export const ALL_METRICS = '*'
/** The default push interval. As in Kafka, it is also the longest interval that a client gets. */
const INTERVAL_MS_DEFAULT: Millis = 300_000

export type TelemetryClient = Pick<RequestContext, 'clientId' | 'clientAddress' | 'connection' | 'onClose'>

/** A resource of the type CLIENT_METRICS. */
export interface Subscription {
  readonly prefixes: readonly string[]
  readonly intervalMs: Millis
  /** Pairs of a client attribute and a pattern. The subscription applies if all patterns match. */
  readonly patterns: readonly (readonly [string, IdPattern])[]
}

/** The combination of all subscriptions that match one client. */
export interface ClientSubscription extends Omit<Subscription, 'patterns'> {
  /** The subscription id. All brokers, including Kafka's, compute the same id, so a client can push to any broker. */
  readonly id: number
}

export async function compileSubscription(name: string, config: ConfigMap, logger: Logger): Promise<Subscription> {
  const optionOf = <T>(option: keyof typeof clientMetricsOptions, fallback: T): T => {
    const text = config.get(option)
    const parsed = text === undefined ? null : parseValue(option, clientMetricsOptions[option], text)
    return parsed?.ok ? (parsed.value as T) : fallback
  }
  const patterns = new Map<string, IdPattern>()
  for (const entry of optionOf<readonly string[]>('match', [])) {
    const [attribute = '', expression = ''] = entry.split('=').map(part => part.trim())
    const pattern = await compileIdPattern(expression)
    if (pattern === null) {
      const message = 'a client metrics subscription matches no client: its pattern is not RE2 syntax, or too large'
      logger.warn({ subscription: name, attribute }, message)
    }
    patterns.set(attribute, pattern ?? (() => false))
  }
  const intervalMs = optionOf('interval.ms', INTERVAL_MS_DEFAULT)
  return { prefixes: optionOf<readonly string[]>('metrics', []), intervalMs, patterns: [...patterns] }
}

export function matchSubscriptions(
  subscriptions: readonly Subscription[],
  instanceId: string,
  { clientId, clientAddress, connection }: TelemetryClient,
): ClientSubscription {
  const attributes = new Map([
    ['client_instance_id', instanceId],
    ['client_id', clientId ?? ''],
    ['client_software_name', connection?.software?.name ?? 'unknown'],
    ['client_software_version', connection?.software?.version ?? 'unknown'],
    ['client_source_address', formatClientHost(clientAddress).slice(1)],
    ['client_source_port', String(connection?.clientPort ?? '')],
  ])
  const matching = subscriptions.filter(({ patterns }) =>
    patterns.every(([attribute, matches]) => matches(attributes.get(attribute) ?? '')),
  )
  const wanted = new Set(matching.flatMap(each => each.prefixes))
  const prefixes = wanted.has(ALL_METRICS) ? [ALL_METRICS] : hashMapOrder([...wanted], javaHash)
  const intervalMs = matching.reduce((shortest, each) => Math.min(shortest, each.intervalMs), INTERVAL_MS_DEFAULT)
  const text = Buffer.from(`[${prefixes.join(', ')}]${intervalMs}`)
  return { id: crc32c(text, 0, text.length) ^ uuidHash(instanceId), prefixes, intervalMs }
}
