/**
 * The state transitions that are stored in the share coordinator. Each function sets `nextState` of some runs and
 * returns them. After the write, the caller passes those runs to `commit` or `rollBack`.
 */
import type { Millis } from '../../runtime/ports.js'
import type { DeliveryConfig } from '../share-config.js'
import { type InFlight, type RecordRun, RecordState, unlock } from './in-flight.js'

/** The retry delay after a lock expiry could not be written to the share coordinator. */
const RETRY_MS: Millis = 1000

/** The next state of records that are rejected or have reached the delivery limit. */
export function abandonedState(config: DeliveryConfig): RecordState {
  return config.hasDeadLetters ? RecordState.ARCHIVING : RecordState.ARCHIVED
}

export function releasedState(run: RecordRun, config: DeliveryConfig): RecordState {
  return run.deliveryCount < config.deliveryCountLimit ? RecordState.AVAILABLE : abandonedState(config)
}

/** Releases all records of a member. */
export function releaseAll(inFlight: InFlight, memberId: string, config: DeliveryConfig): RecordRun[] {
  const runs = inFlight.runs.filter(run => run.memberId === memberId && run.nextState === null)
  for (const run of runs) run.nextState = releasedState(run, config)
  return runs
}

/** Releases the records whose locks have expired. */
export function expire(inFlight: InFlight, config: DeliveryConfig, now: Millis): RecordRun[] {
  const expired: RecordRun[] = []
  inFlight.deadline = Infinity
  for (const run of inFlight.runs) {
    if (run.nextState !== null) continue
    if (run.deadline > now) {
      inFlight.setDeadline(run, run.deadline)
      continue
    }
    run.nextState = run.state === RecordState.ARCHIVING ? RecordState.ARCHIVED : releasedState(run, config)
    expired.push(run)
  }
  return expired
}

/** Begins to archive an ARCHIVING run after its dead letters have been written. */
export function archive(run: RecordRun, now: Millis): RecordRun[] {
  run.nextState = RecordState.ARCHIVED
  // Set a deadline, so that `expire` repeats the transition if its write fails.
  run.deadline = now
  return [run]
}

export function commit(inFlight: InFlight, runs: readonly RecordRun[]): void {
  for (const run of runs) unlock(run, run.nextState!)
  inFlight.compact()
}

/** Undoes transitions whose write has failed. The members keep their locks and can acknowledge again. */
export function rollBack(inFlight: InFlight, runs: readonly RecordRun[], now: Millis): void {
  for (const run of runs) {
    run.nextState = null
    run.acknowledgeType = null
    inFlight.setDeadline(run, run.deadline > now ? run.deadline : now + RETRY_MS)
  }
}
