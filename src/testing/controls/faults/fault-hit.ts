import { RefusedError, TimeoutError } from '../../../base/errors.js'
import { Place } from '../../../base/place.js'
import { poll } from '../../../base/retry.js'
import { whileAlive } from '../../../runtime/node/real-next-tick.js'
import { counted } from '../../../runtime/text.js'
import { limitsOf, WAIT_FIELDS, WAIT_MS } from '../data/data-controls.js'
import type { ActiveFault } from './fault-list.js'

const POLL_MS = 2

/** Implements `Fault.hit`. Rejects at once if the fault can no longer reach the requested number of hits. */
export async function waitForHits(fault: ActiveFault, given: unknown = {}): Promise<void> {
  const options = new Place(['options']).fields(given, ['count', ...WAIT_FIELDS])
  const count = new Place(['count']).integer(options.count, 1) ?? 1
  const { timeoutMs, signal } = limitsOf(options, WAIT_MS)
  const { times, skip } = fault.rule
  if (count > times)
    throw new RangeError(`fault.hit: count is ${count}, but the fault ends after ${counted(times, 'hit')}`)

  const state = (): string => {
    const skipped = skip === 0 ? '' : `, and has skipped ${fault.skipped} of ${counted(skip, 'request')}`
    return `has ${fault.hits} of ${counted(count, 'hit')}${skipped}`
  }
  const isReached = (): boolean => {
    if (fault.hits >= count) return true
    if (signal?.aborted) throw signal.reason ?? new RefusedError('fault.hit: aborted')
    if (fault.isRemoved)
      throw new RefusedError(`fault.hit: the fault was ended by remove, reset or close; it ${state()}`)
    return false
  }
  if (await whileAlive(() => poll(timeoutMs, POLL_MS, isReached))) return
  throw new TimeoutError(`fault.hit timed out after ${timeoutMs} ms: the fault ${state()}`)
}
