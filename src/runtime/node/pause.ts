import type { Millis } from '../ports.js'
import { startTimer } from './real-time.js'
import { whileAlive } from './while-alive.js'

/** Resolves after `delayMs` of real time, and keeps the process alive until then. */
export function pause(delayMs: Millis): Promise<void> {
  return whileAlive(() => new Promise<void>(resolve => startTimer(delayMs, resolve)))
}
