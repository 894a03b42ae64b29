import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { replaceTime } from '#src/runtime/node/real-time.js'
import { WALL_ZERO } from '../process.js'
import type { Owner } from '../scheduler.js'
import type { World } from '../world.js'

/**
 * Commands have no ports for time and randomness: they use those of the process. This makes both follow the seed, until
 * the returned function is called. A timer ends with the process that `timerOwner` returns at its start.
 */
export function simulateTimeAndRandomness(
  world: Pick<World, 'scheduler' | 'randomOf'>,
  timerOwner: () => Owner | null = () => null,
): () => void {
  const { scheduler } = world
  const restoreTime = replaceTime({
    now: () => scheduler.now,
    wallTime: () => Math.floor(WALL_ZERO + scheduler.now),
    startTimer: (delayMs, wake) => {
      const event = scheduler.after(delayMs, timerOwner(), 'timer', wake)
      return () => scheduler.cancel(event)
    },
    soon: task => void scheduler.after(0, timerOwner(), 'soon', task),
    keepProcessAlive: () => () => {},
  })
  const random = world.randomOf('commands')
  const fill = (bytes: Buffer): Buffer => {
    for (let at = 0; at < bytes.length; at++) bytes[at] = random.below(256)
    return bytes
  }
  const { randomBytes, randomFillSync } = crypto
  Object.assign(crypto, { randomBytes: (size: number) => fill(Buffer.alloc(size)), randomFillSync: fill })
  syncBuiltinESMExports()
  return () => {
    restoreTime()
    Object.assign(crypto, { randomBytes, randomFillSync })
    syncBuiltinESMExports()
  }
}
