import type { Millis } from '../../../runtime/ports.js'
import type { HistoryPoint } from '../api/topics/types.js'

export const HISTORY_MS: Millis = 600_000

/**
 * One measurement of the cluster. `rates` and `lags` are each stored as parallel arrays. Zero values are omitted, so
 * idle topics and groups without lag take no memory. NaN means unknown.
 */
export interface ActivitySnapshot {
  /** Milliseconds since 1970. */
  readonly time: Millis
  /** Messages per second since the previous measurement. */
  readonly rates: { readonly topicIds: readonly string[]; readonly values: readonly number[] }
  readonly lags: {
    readonly groups: readonly string[]
    readonly topicIds: readonly string[]
    readonly values: readonly number[]
  }
  /** True if all group coordinators responded, so that `lags` covers every group. */
  readonly hasAllGroups: boolean
}

/** Maps the id of each topic that a user may see to the groups whose offsets that user may read. */
export type Visible = ReadonlyMap<string, ReadonlySet<string>>

/** The total rate and the highest lag of the topics and groups that a user may see. */
export function summarizeVisible(
  { time, rates, lags, hasAllGroups }: ActivitySnapshot,
  visible: Visible,
  hasGroups: boolean,
): HistoryPoint {
  let rate = 0
  let unknownRates = 0
  rates.values.forEach((value, at) => {
    if (!visible.has(rates.topicIds[at]!)) return
    if (Number.isNaN(value)) unknownRates++
    else rate += value
  })
  let lag = 0
  let isLagKnown = hasGroups && hasAllGroups
  lags.values.forEach((value, at) => {
    if (!visible.get(lags.topicIds[at]!)?.has(lags.groups[at]!)) return
    if (Number.isNaN(value)) isLagKnown = false
    else lag = Math.max(lag, value)
  })
  const isRateKnown = unknownRates === 0 || unknownRates < visible.size
  return { time, rate: isRateKnown ? roundedRate(rate) : null, lag: isLagKnown || lag > 0 ? lag : null }
}

/** The total lag of one group in these topics. Null if it is unknown. */
export function lagOfGroup(
  { lags, hasAllGroups }: ActivitySnapshot,
  group: string,
  topicIds: ReadonlySet<string>,
): number | null {
  let lag = 0
  for (let at = lags.groups.indexOf(group); at >= 0; at = lags.groups.indexOf(group, at + 1)) {
    if (topicIds.has(lags.topicIds[at]!)) lag += lags.values[at]!
  }
  // A group without entries has no lag, unless its coordinator did not respond.
  return Number.isNaN(lag) || (lag === 0 && !hasAllGroups) ? null : lag
}

/** Returns a function that looks up the measured rate of a topic by its id. */
export function ratesAt({ rates }: ActivitySnapshot): (topicId: string) => number | null {
  const byTopic = new Map(rates.topicIds.map((topicId, at) => [topicId, rates.values[at]!]))
  return topicId => {
    const rate = byTopic.get(topicId) ?? 0
    return Number.isNaN(rate) ? null : roundedRate(rate)
  }
}

export function roundedRate(perSecond: number): number {
  return Math.round(perSecond * 100) / 100
}
