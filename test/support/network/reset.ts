import type { Socket } from 'node:net'

/**
 * Closes a connection with a TCP reset. A socket that is still sending its FIN is closed normally: `resetAndDestroy`
 * would fail with EINVAL and leak the handle, and Node.js would then spin forever when the process exits.
 */
export function resetConnection(socket: Socket): void {
  if (socket.destroyed) return
  if (socket.writableEnded && !socket.writableFinished) socket.destroy()
  else socket.resetAndDestroy()
}
