/*
 * Where the records of a tiered partition are:
 *
 *   start           localStart      uploadedEnd          end
 *   |---- only remote ----|----- both -----|---- only local ----|
 */
import { sum } from '../../base/lists.js'
import { EARLIEST_LOCAL, LATEST_TIERED } from '../leader-requests.js'
import { nameOf, type PartitionInfo } from '../partitions.js'
import type { LeaderLog } from './leader-logs.js'
import type { Survey } from './survey.js'

/** How a partition is split between disk and object store. Fields that the broker does not report are null. */
export interface Tiers {
  readonly localStart: number | null
  readonly uploadedEnd: number | null
  readonly localBytes: number | null
  readonly remoteBytes: number | null
  /** The size of the closed segments that are not uploaded yet. */
  readonly waitingBytes: number | null
  /** How long the oldest segment has been waiting for its upload. */
  readonly waitingMs: number | null
  /** Why the last upload or deletion has failed. */
  readonly failure: string | null
}

export type TierTotals = Omit<Tiers, 'localStart' | 'uploadedEnd'>

/** Reads the local and remote extent of tiered partitions, keyed by partition name. */
export async function surveyTiers(
  survey: Survey,
  partitions: readonly PartitionInfo[],
  logs: ReadonlyMap<string, LeaderLog>,
): Promise<Map<string, Tiers>> {
  const localStarts = await survey.offsets(partitions, EARLIEST_LOCAL)
  const highest = await survey.offsets(partitions, LATEST_TIERED)
  const tiersOf = (name: string): Tiers => {
    const [localStart = null, last = null] = [localStarts.get(name), highest.get(name)]
    const { bytes = null, tier = null } = logs.get(name) ?? {}
    return {
      localStart,
      // A new leader may report -1 as its last uploaded offset. But records before the local log start must be
      // uploaded, so use that as a lower bound.
      uploadedEnd: localStart === null || last === null ? null : Math.max(localStart, last + 1),
      localBytes: bytes,
      remoteBytes: tier?.remoteBytes ?? null,
      waitingBytes: tier?.copyLagBytes ?? null,
      waitingMs: tier?.copyLagMs ?? null,
      failure: tier?.failure ?? null,
    }
  }
  return new Map(partitions.map(nameOf).map(name => [name, tiersOf(name)]))
}

/** Sums the sizes of several partitions. A sum is null if any of its terms is unknown. */
export function totalOfTiers(parts: readonly TierTotals[]): TierTotals {
  const total = (key: 'localBytes' | 'remoteBytes' | 'waitingBytes') =>
    parts.some(part => part[key] === null) ? null : sum(parts.map(part => part[key]!))
  const times = parts.flatMap(({ waitingMs }) => waitingMs ?? [])
  return {
    localBytes: total('localBytes'),
    remoteBytes: total('remoteBytes'),
    waitingBytes: total('waitingBytes'),
    waitingMs: times.length === 0 ? null : times.reduce((most, time) => Math.max(most, time)),
    failure: parts.find(({ failure }) => failure !== null)?.failure ?? null,
  }
}
