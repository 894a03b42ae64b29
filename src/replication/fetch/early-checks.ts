/*
 * Checks ranges before a response needs them. They are then fresh, so the response only has to send them. Nothing
 * relies on these checks: a response checks whatever is not fresh, and handles the errors.
 */
import { ColdRead } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { LogError } from '#storage/log-error.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { FetchPartition } from './fetch-partition.js'
import { suitsFile } from './response-records.js'

/** About this many bytes are checked before other work may run. */
const TURN_BYTES = 1024 * 1024

export interface LogSlice {
  readonly log: PartitionLog
  readonly location: ReadLocation
}

/** Returns the slices of a response that need a check, if that would take longer than a turn; otherwise none. */
export function findLongCheck(partitions: readonly FetchPartition[], now: Millis): LogSlice[] {
  const slices: LogSlice[] = []
  let bytes = 0
  for (const asked of partitions) {
    const staleBytes = suitsFile(asked) ? asked.bytes - asked.log!.fresh.bytesOf(asked.location!, now) : 0
    if (staleBytes > 0) slices.push({ log: asked.log!, location: { ...asked.location! } })
    bytes += staleBytes
  }
  return bytes > 2 * TURN_BYTES ? slices : []
}

/** Returns the slices that a consumer will fetch next, if it is catching up quickly. */
export function findNextSlices(partitions: readonly FetchPartition[], now: Millis): LogSlice[] {
  const slices: LogSlice[] = []
  for (const { log, location, records, maxBytes } of partitions) {
    if (records === null || records instanceof Uint8Array) continue
    const next = log!.fresh.sliceAfter(location!, Math.min(maxBytes, 2 * records.length), now)
    if (next !== null) slices.push({ log: log!, location: next })
  }
  return slices
}

/** Checks the cached slices over the next turns of the event loop. Rejects only because of a bug. */
export async function checkEarly(slices: readonly LogSlice[], clock: Clock): Promise<void> {
  let turnBytes = TURN_BYTES
  for (const { log, location } of slices) {
    for (let length = 0; length < location.length;) {
      if (turnBytes >= TURN_BYTES) {
        await new Promise<void>(resolve => clock.soon(resolve))
        turnBytes = 0
      }
      const bytes = Math.min(TURN_BYTES, location.length - length)
      length += bytes
      turnBytes += bytes
      if (!checkIfCached(log, { ...location, length }, clock.now())) break
    }
  }
}

function checkIfCached(log: PartitionLog, location: ReadLocation, now: Millis): boolean {
  // Skip a closed log or a removed segment, because reading would reopen its files.
  if (log.isClosed || location.segment!.isRemoved) return false
  try {
    return log.io.withoutWaiting(() => log.isCached(location) && log.fresh.check(location, now, false) > 0)
  } catch (error) {
    if (error instanceof LogError || error instanceof ColdRead) return false
    throw error
  }
}
