import type { Millis } from '../../runtime/ports.js'
import type { Principal } from '../../security/principal.js'
import type { HostedTopic } from './topic-index.js'

/** A refusal is reported for this long. After a longer pause, its count begins again. */
const KEPT_MS: Millis = 300_000

/** The Produce or Fetch requests that a topic has refused with one error code. Each error code has at most two. */
export interface RecentRefusal {
  readonly isWrite: boolean
  readonly errorCode: number
  count: number
  /** The time, the client and the topic's `progressOf` at the last refusal. */
  at: Millis
  principal: Principal
  progress: number
}

function progressOf({ traffic }: HostedTopic, isWrite: boolean): number {
  return isWrite ? traffic.bytesIn : traffic.bytesOut
}

export function noteRefusal(topic: HostedTopic, isWrite: boolean, errorCode: number, by: Principal, now: Millis): void {
  const last = { at: now, principal: by, progress: progressOf(topic, isWrite) }
  const known = topic.refusals.find(one => one.isWrite === isWrite && one.errorCode === errorCode)
  if (known === undefined) topic.refusals.push({ isWrite, errorCode, count: 1, ...last })
  else Object.assign(known, last, { count: now - known.at > KEPT_MS ? 1 : Math.min(known.count + 1, 2 ** 31 - 1) })
}

export function listRefusals(topic: HostedTopic, now: Millis) {
  return topic.refusals
    .filter(({ at }) => now - at <= KEPT_MS)
    .map(({ at, progress, ...rest }) => ({
      ...rest,
      ageMs: Math.round(now - at),
      hasSucceededSince: progressOf(topic, rest.isWrite) > progress,
    }))
}
