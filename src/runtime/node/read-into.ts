import type { Socket } from 'node:net'

type Internals = Record<symbol, unknown> & { _handle?: { useUserBuffer?(buffer: Buffer): void } | null }

/** The keys under which a socket of Node.js stores the option `onread`. */
let keys: (symbol | undefined)[] | undefined

/**
 * Emulates the option `onread`, which accepted sockets and TLS sockets lack, through Node.js internals. Returns false
 * if those are missing. The first read fills `buffer`. `nextBuffer` may choose another one after each read.
 */
export function readInto(
  socket: Socket,
  buffer: Buffer,
  onRead: (length: number) => unknown,
  nextBuffer: (() => Buffer) | null = null,
): boolean {
  const internals = socket as unknown as Internals
  if (typeof internals._handle?.useUserBuffer !== 'function') return false
  keys ??= ['kBuffer', 'kBufferCb', 'kBufferGen'].map(name =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  )
  const [bufferKey, callbackKey, nextKey] = keys
  if (bufferKey === undefined || callbackKey === undefined || nextKey === undefined) return false
  internals[bufferKey] = buffer
  internals[callbackKey] = onRead
  internals[nextKey] = nextBuffer
  internals._handle.useUserBuffer(buffer)
  return true
}
