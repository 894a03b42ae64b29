import type net from 'node:net'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import type { Millis } from '../ports.js'
import { idleTime, now } from './real-time.js'

/** If the event loop has been busy for this long between two connections, more of them may be waiting. */
const BUSY_MS: Millis = 5
/** The most connections that are accepted in one round of the event loop. */
const ACCEPTS_MAX = 256

/**
 * Node.js accepts one connection per round of the event loop. A round of an overloaded node can take 100 ms, so a few
 * hundred clients that reconnect would wait for many seconds. This accepts the other waiting connections in the same
 * round, and passes their descriptors to `onAccepted`. It needs the Linux system calls, which only a busy node loads.
 */
export function acceptBacklog(server: net.Server, onAccepted: (descriptor: number) => void): void {
  let last = { at: Infinity, idleMs: 0 }
  server.on('connection', () => {
    const idleMs = idleTime()
    const calls = idleMs - last.idleMs < 1 && now() - last.at >= BUSY_MS ? loadLinuxCalls() : null
    for (let count = 0; calls !== null && count < ACCEPTS_MAX; count++) {
      // Ask for the descriptor each time, because `onAccepted` may close the server. Node.js reports any lasting error.
      const descriptor = calls.accept((server as unknown as { _handle: { fd: number } | null })._handle?.fd ?? -1)
      if (descriptor < 0) break
      onAccepted(descriptor)
    }
    last = { at: now(), idleMs }
  })
}
