import type net from 'node:net'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import type { Millis } from '../ports.js'
import { idleTime, now } from './real-time.js'

/** If the event loop was busy for this long between two accepted connections, more connections may be waiting. */
const BUSY_MS: Millis = 5
/** The most connections that are accepted in one round of the event loop. */
const ACCEPTS_MAX = 256

/**
 * Accepts all waiting connections at once while the node is busy, and passes their descriptors to `onAccepted`.
 *
 * Node.js accepts only one connection per round of the event loop. A round of an overloaded node can take 100 ms, so a
 * few hundred clients that reconnect would wait for many seconds. This function needs the native Linux system calls,
 * which it loads only when the node is busy.
 */
export function acceptBacklog(server: net.Server, onAccepted: (descriptor: number) => void): void {
  let last = { at: Infinity, idleMs: 0 }
  server.on('connection', () => {
    const idleMs = idleTime()
    const calls = idleMs - last.idleMs < 1 && now() - last.at >= BUSY_MS ? loadLinuxCalls() : null
    for (let count = 0; calls !== null && count < ACCEPTS_MAX; count++) {
      // Read the listener's descriptor each time, because `onAccepted` may close the server. Errors are ignored here:
      // if one persists, Node.js reports it from its own accept.
      const descriptor = calls.accept((server as unknown as { _handle: { fd: number } | null })._handle?.fd ?? -1)
      if (descriptor < 0) break
      onAccepted(descriptor)
    }
    last = { at: now(), idleMs }
  })
}
