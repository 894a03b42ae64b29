/**
 * Ports are the interfaces to the outside world, and the only sources of non-determinism. runtime/node implements them
 * for production, and the simulator has its own implementations. The `Disk` port is in storage/disk.ts.
 */

import type { BatchJob, JobOutcome } from '#protocol/records/jobs.js'
import type { RecordSummary } from '#protocol/records/validate.js'

export type { Logger } from './logger.js'

/** A duration or a point in time, in milliseconds. */
export type Millis = number

export interface Timer {
  /** Cancels the timer. Has no effect if the timer has fired. */
  cancel(): void
}

export interface Clock {
  /** Monotonic time with fractions, for durations and deadlines. Its zero has no meaning. */
  now(): Millis
  /** Whole milliseconds since 1970-01-01 UTC, for timestamps that are stored or sent. */
  wallTime(): Millis
  /** Calls `wake` once, when `now()` reaches `deadline`. Does not keep the process alive. */
  at(deadline: Millis, wake: () => void): Timer
  /** Calls `wake` once, after the currently pending events. Callbacks run in the order of scheduling. */
  soon(wake: () => void): void
}

export interface Random {
  /** A uniform integer in [0, bound). */
  below(bound: number): number
  /** A random uuid (version 4) in Kafka's text form: 22 characters of URL-safe base64, not starting with '-'. */
  uuid(): string
}

/** Receives a connection's events. A Connection method such as `write` never calls the handler synchronously. */
export interface ConnectionHandler {
  /**
   * The TLS handshake of an accepted connection succeeded. Called before the first `onData`. `peerCertificate` is the
   * client's verified certificate in DER, or null if the client sent none.
   */
  onSecure?(peerCertificate: Buffer | null): void
  /**
   * Called with received bytes: `buffer` from `start` to `end`. All connections share the buffer, so copy bytes that
   * are needed after this call. Return false to stop reading until `connection.resume()`.
   */
  onData(buffer: Buffer, start: number, end: number): boolean
  /**
   * Called before each read, if the port supports it. Returns a buffer for the next bytes, such as the rest of a large
   * frame, or null for the shared buffer. `onData` then gets this buffer with `start` 0.
   */
  nextBuffer?(): Buffer | null
  /** Called after `write` has returned false, once the operating system has accepted all queued bytes. */
  onDrain(): void
  /**
   * Called after all input, when the peer has closed its sending side. The peer may be gone, or may still read. Return
   * true to keep the connection open for more writes, until `end` or `destroy`. Otherwise it is closed.
   */
  onEnd?(): boolean
  /**
   * Called exactly once, when the connection has closed. `error` is null if the peer closed it normally. Such a close
   * comes after all input, so it is not reported while the handler has stopped the reading.
   */
  onClose(error: Error | null): void
}

/** A file range that a connection can send with zero copy. Each method fails if the bytes no longer exist. */
export interface FileRange {
  readonly length: number
  /** Sends the range from offset `from` until the socket would block. Returns the number of bytes sent. */
  send(socket: number, from: number): number
  /** Returns a copy of the requested bytes, or null if the read would block. */
  readCached(from: number, length: number): Buffer | null
  /** Reads about `length` bytes, and at least one, off the event loop. */
  read(from: number, length: number): Promise<Buffer>
  requireIntact(): void
}

export interface Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  /** Sets the handler and starts reading. */
  start(handler: ConnectionHandler): void
  /**
   * Sends the chunks together, in order. Do not modify them until `done` is called. `done` is called exactly once, even
   * if the connection fails, and possibly before `write` returns. If the result is false, too many bytes are queued,
   * and the caller should wait for `onDrain`.
   */
  write(chunks: readonly Uint8Array[], done?: () => void): boolean
  /** The certificate of a TLS peer in DER, or null if it has sent none. */
  peerCertificate?(): Buffer | null
  /** Whether `writeFiles` may be called now. That needs plain TCP, Linux, and an empty write queue. */
  takesFiles?(): boolean
  /** Like `write`, but the parts may include file ranges. If reading a range fails, the connection is destroyed. */
  writeFiles?(parts: readonly (Uint8Array | FileRange)[], done: () => void): void
  /** Hints that the peer will send another request right after our next `write`, so that busy polling may pay off. */
  expectRequest?(): void
  /** The number of written bytes that the operating system has not accepted yet. */
  readonly bytesWaiting: number
  /** The unsent bytes of the current write. The count shrinks as the peer reads. */
  readonly bytesLeaving: number
  /** Continues reading after `onData` returned false. */
  resume(): void
  /** Closes the connection after sending the written bytes. */
  end(): void
  /** Closes the connection at once. */
  destroy(): void
  /** Makes the operating system drop unsent bytes, which it might deliver minutes later. Call `destroy` next. */
  discard?(): void
}

export interface ListenOptions {
  /** The address to bind. '', '0.0.0.0' and '::' mean all interfaces, and 'localhost' both 127.0.0.1 and ::1. */
  readonly host: string
  /** The port to bind, or 0 for any free port. */
  readonly port: number
  readonly backlog: number
  /** Called when accepting a connection fails, for example for lack of file descriptors. The listener continues. */
  readonly onAcceptError?: (error: Error) => void
}

export interface Listener {
  readonly port: number
  /** Stops accepting connections, and keeps those that are open. Resolves when the port is free. */
  close(): Promise<void>
}

export interface ConnectOptions {
  readonly host: string
  readonly port: number
  /** The time limit for connecting, including the TLS handshake. */
  readonly timeoutMs: Millis
  /** Makes a TLS connection. `connect` resolves when the server's certificate is verified. */
  readonly tls?: TlsContext | undefined
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/** The TLS settings of a client or a server. Keys and certificates are PEM text. */
export interface TlsSettings {
  /** This side's private keys, at most one per algorithm. Each chain starts with the certificate of its key. */
  readonly identities: readonly { readonly key: string; readonly chain: string }[]
  /** The trust store: the peer's chain must lead to one of these certificates. Null means the public CAs. */
  readonly trusted: readonly string[] | null
  readonly minVersion: TlsVersion
  readonly maxVersion: TlsVersion
  /** The allowed cipher suites by OpenSSL's names, in order of preference. Empty for the defaults. */
  readonly cipherSuites: readonly string[]
  /** Whether a server asks for a certificate. A certificate that is not trusted always fails the handshake. */
  readonly clientAuth: 'required' | 'requested' | 'none'
  /** Whether a client checks that the server's certificate covers the host. */
  readonly checksHost: boolean
}

/** Wraps TCP connections in TLS. Pass a connection that is not started yet, and then use only the wrapper. */
export interface TlsContext {
  /** Wraps the server side. The handshake begins at `start` and has no timeout; success calls `onSecure`. */
  accept(connection: Connection): Connection
  /** Does the client's handshake. Rejects with the reason if it fails. */
  connect(connection: Connection, host: string, timeoutMs: Millis): Promise<Connection>
}

export interface TlsEngine {
  /** OpenSSL's names of the available cipher suites. */
  readonly cipherSuites: ReadonlySet<string>
  /** Creates a TLS context. Throws if the settings are not usable, for example because a key is too short. */
  createContext(settings: TlsSettings): TlsContext
}

export interface Network {
  /** Starts listening. If the port is not available, rejects with an error that names the host and the port. */
  listen(options: ListenOptions, onConnection: (connection: Connection) => void): Promise<Listener>
  connect(options: ConnectOptions): Promise<Connection>
  /** Resolves a host to an address, formatted like `remoteAddress`. Rejects if the host is unknown. */
  addressOf(host: string): Promise<string>
  /** Loads this network's TLS engine. Absent for simulated networks. */
  readonly loadTls?: (() => Promise<TlsEngine>) | undefined
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal'

export interface WebRequest {
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  /** The HTTP method. The default is POST if there is a body, and otherwise GET. */
  readonly method?: string
  readonly body: string | null
  /** The TLS settings; null for the defaults of Node.js. */
  readonly tls: TlsSettings | null
  readonly connectTimeoutMs: Millis
  /** The timeout for the whole response, counted from when the connection is established. */
  readonly readTimeoutMs: Millis
  readonly bytesMax: number
  readonly signal: AbortSignal
}

export interface WebResponse {
  readonly status: number
  readonly body: Buffer
}

/** The HTTP client interface, used for requests to an OAuth provider. It does not follow redirects. */
export interface Web {
  request(request: WebRequest): Promise<WebResponse>
  /** Waits before a retry; ends early if `signal` aborts. Unlike a `Clock` timer, it keeps the process alive. */
  pause(ms: Millis, signal: AbortSignal): Promise<void>
}

/** The interface to the worker threads that process record batches. */
export interface BatchThreads {
  /** Runs a job in a worker thread, on a copy of the job's bytes. Rejects if the thread cannot start or has failed. */
  attempt(job: BatchJob, isHuge: boolean): Promise<JobOutcome>
}

/** Threads that take the costly part of validation off a busy event loop. */
export interface ValidationPool {
  /** A quick test of whether `summarize` may accept a batch with this compression, of a request of this size. */
  isWanted(requestBytes: number, compressionCode: number): boolean
  /**
   * Calls `summarizeBatch` for the complete v2 batches at `positions`, on a copy of their bytes and with at most
   * `threadsMax` threads. Returns null if the event loop is the better place for the work. The promise never rejects.
   * Its list is in the order of `positions`, and may have null or end early.
   */
  summarize(buffer: Buffer, positions: readonly number[], threadsMax: number): Promise<Summaries> | null
}

export type Summaries = readonly (RecordSummary | null)[]
