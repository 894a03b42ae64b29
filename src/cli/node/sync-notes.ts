/**
 * Tells the user whether writes are synced, and names the config if that makes them slow. A sync takes 5 to 20 ms on a
 * Mac, so a script that awaits one send at a time is much slower than with Kafka, which does not sync.
 */
import type { NodeParts } from '../../broker/node-parts.js'
import { LONG_MAX_TEXT, longText } from '../../config/option.js'
import { IO_BUCKETS_MS, type IoTimes } from '../../health/directory-watch.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'

const OPTION = 'log.flush.interval.messages'
const WINDOW_MS: Millis = 2000
/** A sync is slow above this bound of the I/O histogram. */
const SLOW_MS: Millis = 5
/** The least that syncs must add up to in one window. The few syncs of an idle metadata log stay below that. */
const WAITED_MS_MIN: Millis = 500
const SYNCS_MIN = 5

/** Returns the phrases for the log line that says that the node is ready. A dedicated controller has none. */
export function syncNotes({ broker, config, directories, ports }: NodeParts): string[] {
  if (broker === null) return []
  if (ports.isDataTemporary === true) return ['writes are not synced (temporary data)']
  const records = config().get(OPTION)
  return [
    ...(directories.data.some(({ wasReplayed }) => wasReplayed) ? ['replayed the journal after an unclean stop'] : []),
    records === 1 ? 'writes are synced to disk' : `writes are not synced (${OPTION}=${longText(records)})`,
  ]
}

/** Returns the durations of the syncs of a node's data directories; none if it does not sync every write. */
export function syncTimesOf(parts: NodeParts | null): IoTimes[] {
  if (parts?.broker == null || parts.ports.isDataTemporary === true || parts.config().get(OPTION) !== 1) return []
  return parts.directories.data.map(directory => parts.watches.of(directory).times.sync)
}

/** Logs one line after the first window in which most syncs were slow. The timer keeps no process alive. */
export function noteSlowSyncs(times: () => readonly IoTimes[], clock: Clock, logger: Logger): void {
  let before = totalOf(times())
  const check = (): void => {
    const now = totalOf(times())
    const [syncs, slow, waitedMs] = [now.syncs - before.syncs, now.slow - before.slow, now.sumMs - before.sumMs]
    before = now
    if (syncs < SYNCS_MIN || slow <= syncs / 2 || waitedMs < WAITED_MS_MIN) {
      clock.at(clock.now() + WINDOW_MS, check)
      return
    }
    logger.info(
      {},
      `a sync of this disk takes about ${Math.round(waitedMs / syncs)} ms, and each write waits for one. ` +
        `To turn syncing off, and accept that a power failure loses the latest records, set ${OPTION}=${LONG_MAX_TEXT}`,
    )
  }
  clock.at(clock.now() + WINDOW_MS, check)
}

function totalOf(times: readonly IoTimes[]) {
  const total = { syncs: 0, slow: 0, sumMs: 0 }
  for (const { counts, sumMs } of times) {
    total.sumMs += sumMs
    for (const [bucket, count] of counts.entries()) {
      total.syncs += count
      if (IO_BUCKETS_MS[bucket]! > SLOW_MS) total.slow += count
    }
  }
  return total
}
