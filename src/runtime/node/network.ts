import { writeSync } from 'node:fs'
import net from 'node:net'
import { bufferGuard } from '#protocol/buffer-guard.js'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import type {
  Connection,
  ConnectionHandler,
  ConnectOptions,
  FileRange,
  Listener,
  ListenOptions,
  Millis,
  Network,
  TlsContext,
} from '../ports.js'
import { acceptBacklog } from './accept-backlog.js'
import { BusyPoll, RequestPace } from './busy-poll.js'
import { firstReservedDescriptor, watchDescriptors } from './descriptor-watch.js'
import { descriptorOf, FileSender } from './file-sender.js'
import { listenOn } from './listen.js'
import { connectionLookup, lookUpAllAddresses } from './name-lookups.js'
import { readInto } from './read-into.js'
import { now, soon, startTimer } from './real-time.js'
import { resetSocket } from './reset-socket.js'

/**
 * TCP connections of Node.js.
 *
 * All connections read into one shared buffer. That is safe because a socket reads and calls back in one synchronous
 * step. If the runtime cannot read into a given buffer, the connection uses the 'data' event, which allocates 64 KiB
 * for every read.
 */
const RECEIVE_BYTES = 256 * 1024

/** A connection yields to others after reading this many bytes. libuv would otherwise do up to 32 reads in a row. */
const TURN_BYTES_MAX = 2 * 1024 * 1024
/** If only one connection is reading, it may read this multiple of TURN_BYTES_MAX before it yields. */
const WINDOWS_ALONE_MAX = 4

/** Write callbacks that have already run are removed from their queue in batches of this size. */
const DONES_COMPACTED = 256

/** A smaller chunk is written to the socket's descriptor. */
const DIRECT_BYTES_MAX = 16 * 1024
/** Node.js takes smaller buffers from a shared one. */
const JOINED_BYTES_MAX = 4096

/** `write` returns false when at least this many bytes are waiting. */
const HIGH_WATER_BYTES = 64 * 1024

/** Bun and Deno have sockets of their own, which must not be bypassed. */
const WRITES_DIRECTLY = process.versions.bun === undefined && process.versions.deno === undefined

export interface NodeNetworkOptions {
  /** Whether accepted connections use the shared buffer, if this Node.js supports it; true by default. */
  readonly sharedBuffer?: boolean
  /** Whether open listeners and connections keep the process alive; true by default. */
  readonly keepAlive?: boolean
  /** The clock that measures how soon peers send their next request. Tests replace it. */
  readonly now?: () => Millis
}

/** The state that all connections of one network share. */
interface Shared {
  readonly buffer: Buffer
  /** The connection that was read most recently. */
  lastReader: NodeConnection | null
  readonly poll: BusyPoll
  readonly keepAlive: boolean
  readonly now: () => Millis
}

type Handle = { readonly writeQueueSize?: number }
type OnRead = { buffer: () => Buffer; callback: (length: number) => boolean }

export function createNodeNetwork(options: NodeNetworkOptions = {}): Network {
  const shared: Shared = {
    buffer: Buffer.allocUnsafeSlow(RECEIVE_BYTES),
    lastReader: null,
    poll: new BusyPoll(),
    keepAlive: options.keepAlive ?? true,
    now: options.now ?? now,
  }
  // Disable the shared buffer on Deno, whose TLS layer cannot read from a socket that uses it.
  const sharesBuffer = options.sharedBuffer ?? process.versions.deno === undefined
  return {
    listen: (listen, onConnection) => startListener(listen, shared, sharesBuffer, onConnection),
    connect: connect =>
      connect.tls === undefined ? openConnection(connect, shared) : openTlsConnection(connect, connect.tls, shared),
    addressOf,
    loadTls: async () => (await import('./tls.js')).createTlsEngine(NodeConnection.socketOf, sharesBuffer),
  }
}

async function startListener(
  options: ListenOptions,
  shared: Shared,
  sharesBuffer: boolean,
  onConnection: (connection: Connection) => void,
): Promise<Listener> {
  // Accepted connections take the port of the listener, which saves a system call for each.
  let localPort: number | undefined
  const isLocalhost = options.host.toLowerCase() === 'localhost'
  const reservedFrom = firstReservedDescriptor()
  const accept = (socket: net.Socket): void => {
    if (descriptorOf(socket) >= reservedFrom) return void socket.destroy()
    const onRead = (length: number): boolean => connection.received(length)
    const usesData = !sharesBuffer || !readInto(socket, shared.buffer, onRead, (): Buffer => connection.aim())
    const connection = new NodeConnection(socket, shared, usesData, localPort)
    // Kafka binds only 127.0.0.1 for this name, so that is the address in people's ACLs, quotas and limits.
    if (isLocalhost && connection.remoteAddress.includes(':')) connection.remoteAddress = '127.0.0.1'
    onConnection(connection)
  }
  const createServer = (): net.Server => {
    const server = net.createServer({ pauseOnConnect: true, noDelay: true, keepAlive: true }, accept)
    if (sharesBuffer) acceptBacklog(server, descriptor => accept(socketOfAccepted(descriptor)))
    return shared.keepAlive ? server : server.unref()
  }

  const { port, backlog } = options
  let servers: [net.Server, ...net.Server[]]
  try {
    const host = isLocalhost ? 'localhost' : await bindAddress(options.host)
    servers = await listenOn(createServer, { host, port, backlog })
  } catch (error) {
    throw new Error(`cannot listen on ${options.host || '*'}:${port}: ${reason(error)}`, { cause: error })
  }

  // A failed accept affects only that peer.
  for (const server of servers) server.removeAllListeners('error').on('error', error => options.onAcceptError?.(error))
  const stopWatch = watchDescriptors(servers[0], error => options.onAcceptError?.(error))

  localPort = (servers[0].address() as net.AddressInfo).port
  return {
    port: localPort,
    close: () =>
      new Promise(resolve => {
        stopWatch()
        for (const server of servers) server.close()
        soon(resolve)
      }),
  }
}

/** Resolves the address to bind. Like Kafka, it prefers IPv4 if the host name has several addresses. */
async function bindAddress(host: string): Promise<string> {
  // A shortcut for the most common name: the first call of `isIP` or `lookup` with a name takes 10 ms.
  if (host === 'localhost') return '127.0.0.1'
  if (host === '' || net.isIP(host) !== 0) return host
  const addresses = await lookUpAllAddresses(host)
  return (addresses.find(({ family }) => family === 4) ?? addresses[0]!).address
}

async function addressOf(host: string): Promise<string> {
  try {
    const address = (await bindAddress(host)).replace(/%.*$/, '')
    return net.isIPv6(address) ? plainAddress(new net.SocketAddress({ address, family: 'ipv6' }).address) : address
  } catch (error) {
    throw new Error(`${host}: ${reason(error)}`, { cause: error })
  }
}

function openConnection(options: ConnectOptions, shared: Shared): Promise<Connection> {
  const { host, port, timeoutMs } = options
  return new Promise((resolve, reject) => {
    let connection: NodeConnection | null = null
    const onread: OnRead = {
      buffer: () => connection?.aim() ?? shared.buffer,
      callback: length => connection!.received(length),
    }
    // On Deno, use 'data' events, because its TLS never reads from a socket with the option `onread`.
    const usesData = process.versions.deno !== undefined
    const socket = new net.Socket({
      noDelay: true,
      keepAlive: true,
      ...(usesData ? {} : { onread }),
    } as net.SocketConstructorOpts)
    const fail = (why: string, cause?: unknown): void => {
      cancelTimeout()
      socket.destroy()
      reject(new Error(`cannot connect to ${host}:${port}: ${why}`, { cause }))
    }
    const cancelTimeout = startTimer(timeoutMs, () => fail(`no response within ${timeoutMs} ms`))
    socket.once('error', error => fail(reason(error), error))
    const lookup = connectionLookup({ isWaiting: () => connection === null && !socket.destroyed, abort: fail })
    socket.connect({ host, port, lookup }, () => {
      cancelTimeout()
      socket.removeAllListeners('error')
      socket.pause()
      connection = new NodeConnection(socket, shared, usesData)
      resolve(connection)
    })
  })
}

async function openTlsConnection(options: ConnectOptions, tls: TlsContext, shared: Shared): Promise<Connection> {
  const { host, port, timeoutMs } = options
  const deadline = now() + timeoutMs
  const connection = await openConnection(options, shared)
  try {
    return await tls.connect(connection, host, Math.max(1, Math.ceil(deadline - now())))
  } catch (error) {
    connection.destroy()
    throw new Error(`cannot connect to ${host}:${port}: ${(error as Error).message}`, { cause: error })
  }
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the address is in use',
  EACCES: 'not allowed',
  EADDRNOTAVAIL: 'this machine does not have the address',
  ENOTFOUND: 'unknown host name',
  ECONNREFUSED: 'connection refused',
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return code === undefined ? message : `${REASONS[code] ?? message} (${code})`
}

const MAPPED_IPV4 = '::ffff:'

/** Converts an IPv4-mapped IPv6 address to IPv4. */
export function plainAddress(address: string): string {
  return address.startsWith(MAPPED_IPV4) && net.isIPv4(address.slice(MAPPED_IPV4.length))
    ? address.slice(MAPPED_IPV4.length)
    : address
}

/** Creates a socket with the options that the listeners give to theirs. */
function socketOfAccepted(fd: number): net.Socket {
  return new net.Socket({ fd, pauseOnCreate: true } as net.SocketConstructorOpts).setNoDelay(true).setKeepAlive(true)
}

/** Copying a few small responses into one is cheaper than passing them through the stream of Node.js. */
function joinedIfSmall(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.length
  return bytes < JOINED_BYTES_MAX ? [Buffer.concat(chunks, bytes)] : chunks
}

class NodeConnection implements Connection {
  remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  readonly #socket: net.Socket
  readonly #shared: Shared
  #handler: ConnectionHandler | null = null
  readonly #usesData: boolean
  /** The buffer of the next read. */
  #target: Buffer
  #windowBytes = 0
  #windowsAlone = 0
  #reading = false
  #resumes = false
  #closed = false
  #error: Error | null = null

  /** Counters: writes passed to the socket, writes that it reported as done, and writes whose `done` was called. */
  #written = 0
  #reported = 0
  #released = 0
  /** Queue of pending `done` callbacks. It starts at index `#head`. */
  readonly #dones: ((() => void) | undefined)[] = []
  #head = 0
  #wantsDrain = false
  /** Measures how quickly the peer sends its next request. Null until `expectRequest` was called. */
  #pace: RequestPace | null = null
  #expects = false
  /** Sends file ranges; created on first use. While it is busy, all writes go through it, to keep their order. */
  #files: FileSender | null = null
  #endsAfterFiles = false

  /** With `usesData`, bytes arrive through 'data' events instead of in the buffer that `aim` returns. */
  constructor(socket: net.Socket, shared: Shared, usesData: boolean, localPort = socket.localPort ?? 0) {
    this.#socket = socket
    this.#shared = shared
    if (!shared.keepAlive) socket.unref()
    this.#usesData = usesData
    this.#target = shared.buffer
    this.remoteAddress = plainAddress(socket.remoteAddress ?? '')
    this.remotePort = socket.remotePort ?? 0
    this.localPort = localPort
    socket.on('error', error => {
      this.#error = error
    })
    socket.on('close', () => this.#onClose())
  }

  /** The socket of a connection that was not started, for TLS to take over. */
  static socketOf(connection: Connection): net.Socket {
    if (!(#socket in connection) || connection.#handler !== null) throw new Error('TLS needs a new TCP connection')
    return connection.#socket
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#closed) {
      handler.onClose(this.#error)
      return
    }
    this.#reading = true
    this.#socket.allowHalfOpen = true
    if (this.#usesData) {
      this.#socket.on('data', (chunk: Buffer) => {
        if (!this.#handler!.onData(chunk, 0, chunk.length)) this.#stop()
      })
    }
    this.#socket.on('end', () => this.#endAfterPeer())
    this.#socket.resume()
    this.#socket.read(0)
  }

  /** Chooses the buffer of the next read. */
  aim(): Buffer {
    return (this.#target = this.#handler?.nextBuffer?.() ?? this.#shared.buffer)
  }

  /** Handles `length` bytes that were read into `#target`. Returns whether to continue reading. */
  received(length: number): boolean {
    if (this.#pace?.isExpecting === true) this.#pace.asked(this.#shared.now())
    const wantsMore = this.#handler!.onData(this.#target, 0, length)
    if (this.#target === this.#shared.buffer) bufferGuard()?.onExpire(this.#target, length)
    if (!wantsMore) {
      this.#reading = false
      return false
    }
    return this.#mayReadOn(length)
  }

  /** Decides whether to keep reading. After TURN_BYTES_MAX, the connection may have to yield to other connections. */
  #mayReadOn(length: number): boolean {
    const shared = this.#shared
    if (shared.lastReader !== this) {
      shared.lastReader = this
      this.#windowsAlone = 0
    }
    this.#windowBytes += length
    if (this.#windowBytes < TURN_BYTES_MAX) return true
    this.#windowBytes = 0
    if (++this.#windowsAlone % WINDOWS_ALONE_MAX !== 1) return true
    this.#reading = false
    this.#resumes = true
    soon(() => {
      this.#resumes = false
      this.resume()
    })
    return false
  }

  #stop(): void {
    this.#reading = false
    this.#socket.pause()
  }

  #endAfterPeer(): void {
    // A stream of 'data' events ends even while it is paused, but the handler must first process its input.
    if ((this.#usesData && !this.#reading) || this.#handler!.onEnd?.() === true) return
    // With nothing left to send, skip the shutdown that Node.js would wait for before it closes the socket.
    if (!this.#usesData && this.#idleDescriptor() >= 0) this.destroy()
    else this.end()
  }

  resume(): void {
    if (this.#reading || this.#closed || this.#resumes || this.#handler === null) return
    this.#reading = true
    this.#socket.resume()
    if (!this.#usesData) this.#socket.read(0)
    else if (this.#socket.readableEnded) soon(() => this.#endAfterPeer())
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const socket = this.#socket
    if (this.#files?.isIdle === false) {
      this.#wantsDrain = true
      this.#files.add(chunks, done)
      return false
    }

    if (chunks.length > 1) chunks = joinedIfSmall(chunks)
    const sent = chunks.length === 1 ? this.#writeDirectly(chunks[0]!) : 0
    if (sent > 0 && sent === chunks[0]!.length) {
      done?.()
      if (this.#expects) this.#expectRequest()
      return true
    }

    if (this.#closed || socket.destroyed || !socket.writable) {
      // Drop this write, but do not release the buffers of earlier writes. The socket still sends those after the
      // peer's FIN or our `end`. If they were released now, the peer would get whatever their next owner puts into
      // them.
      done?.()
      return false
    }

    this.#written++
    this.#dones.push(done)
    if (chunks.length === 1) {
      socket.write(sent > 0 ? chunks[0]!.subarray(sent) : chunks[0]!, this.#onWritten)
    } else {
      socket.cork()
      const last = chunks.length - 1
      for (let i = 0; i < last; i++) socket.write(chunks[i]!)
      socket.write(chunks[last]!, this.#onWritten)
      socket.uncork()
    }

    const waiting = socket.writableLength
    // The operating system took all bytes during this call.
    if (waiting === 0) {
      this.#release(this.#written)
      if (this.#expects) this.#expectRequest()
      return true
    }

    this.#expects = false
    if (waiting < HIGH_WATER_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  /**
   * Writes a small chunk to the socket's descriptor, and returns the number of bytes that the system took. That skips
   * the stream of Node.js, which creates a request object and a tick for each write.
   */
  #writeDirectly(chunk: Uint8Array): number {
    if (!WRITES_DIRECTLY || chunk.length >= DIRECT_BYTES_MAX) return 0
    const descriptor = this.#idleDescriptor()
    try {
      return descriptor < 0 ? 0 : writeSync(descriptor, chunk, 0, chunk.length)
    } catch {
      // The socket is full or broken. The stream waits for room, or reports the error.
      return 0
    }
  }

  /** The descriptor of the socket; negative if it has none, is closed, or has writes that must go first. */
  #idleDescriptor(): number {
    const socket = this.#socket
    if (this.#closed || !socket.writable || this.bytesWaiting > 0 || this.#released < this.#written) return -1
    return descriptorOf(socket)
  }

  takesFiles(): boolean {
    return this.#idleDescriptor() >= 0 && loadLinuxCalls() !== null
  }

  writeFiles(parts: readonly (Uint8Array | FileRange)[], done: () => void): void {
    this.#files ??= new FileSender(this.#socket, loadLinuxCalls()!, () => this.#onFilesSent())
    this.#files.add(parts, done)
    if (this.bytesWaiting > 0) this.#wantsDrain = true
  }

  #onFilesSent(): void {
    if (this.#endsAfterFiles) this.#socket.end()
    this.#reportDrain()
  }

  expectRequest(): void {
    this.#expects = true
  }

  #expectRequest(): void {
    this.#expects = false
    this.#pace ??= new RequestPace()
    const answeredAt = this.#shared.now()
    if (this.#pace.answered(answeredAt)) this.#shared.poll.extend(answeredAt)
  }

  #onWritten = (): void => {
    this.#reported++
    this.#release(this.#reported)
    this.#reportDrain()
  }

  #reportDrain(): void {
    if (this.#wantsDrain && this.bytesWaiting === 0 && !this.#closed) {
      this.#wantsDrain = false
      this.#handler!.onDrain()
    }
  }

  /** Calls the `done` callbacks of all writes up to sequence number `upTo`. */
  #release(upTo: number): void {
    const dones = this.#dones
    while (this.#released < upTo) {
      this.#released++
      const done = dones[this.#head]
      dones[this.#head++] = undefined
      if (this.#head === dones.length) {
        dones.length = 0
        this.#head = 0
      } else if (this.#head === DONES_COMPACTED) {
        dones.splice(0, this.#head)
        this.#head = 0
      }
      done?.()
    }
  }

  get bytesWaiting(): number {
    return this.#socket.writableLength + (this.#files?.bytes ?? 0)
  }

  get bytesLeaving(): number {
    // Use the handle's queue size, which shows partial progress. `writableLength` drops only when a write completes.
    const queued = (this.#socket as unknown as { _handle: Handle | null })._handle?.writeQueueSize
    return queued === undefined ? this.bytesWaiting : queued + (this.#files?.bytes ?? 0)
  }

  end(): void {
    if (this.#files?.isIdle === false) this.#endsAfterFiles = true
    else this.#socket.end()
    // Keep reading and discarding input, to detect when the peer closes the connection.
    this.#socket.resume()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  discard(): void {
    resetSocket(this.#socket)
  }

  #onClose(): void {
    if (this.#closed) return
    this.#closed = true
    if (this.#shared.lastReader === this) this.#shared.lastReader = null
    this.#release(this.#written)
    this.#files?.abandon()
    this.#handler?.onClose(this.#error)
  }
}
