import type { Socket } from 'node:net'

/** Closes a socket with a TCP reset, if the runtime can do that. */
export function resetSocket(socket: Socket): void {
  try {
    if (!socket.destroyed && !socket.writableEnded) socket.resetAndDestroy()
  } catch {
    // The caller closes the socket in the usual way.
  }
}
