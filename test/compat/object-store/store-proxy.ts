import { Agent, createServer, request } from 'node:http'
import { pipeline } from 'node:stream'
import { listenLocally } from '../../harness/ports.js'

/** Stands on loopback between the clients of a store and its server. */
export interface StoreProxy {
  readonly port: number
  /** Is added to each request. */
  latencyMs: number
  /** The requests so far, by method. */
  readonly counts: Record<string, number>
  /** Is called for each piece of a request's body, also if the request is never completed. */
  onUpload(bytes: number): void
  /** If it returns true, the connection breaks after the server has done the work. */
  losesAnswer: (method: string, path: string) => boolean
  /** If it returns a promise, the request waits for that. */
  holds: (path: string) => Promise<unknown> | null
  /** Breaks all connections. Until `restore`, new requests are reset, or get no answer. */
  cutOff(how?: 'reset' | 'hang'): void
  restore(): void
  close(): void
}

export async function startStoreProxy(serverPort: number, latencyMs = 0): Promise<StoreProxy> {
  let outage: 'reset' | 'hang' | null = null
  const agent = new Agent({ keepAlive: true })
  const listener = createServer({ keepAliveTimeout: 60_000 }, (asked, answer) => {
    const { method = '', url: path, headers } = asked
    proxy.counts[method] = (proxy.counts[method] ?? 0) + 1
    if (outage === 'reset') asked.socket.destroy()
    if (outage !== null) return
    const forward = (): void => {
      if (answer.destroyed) return
      const sent = request({ host: '127.0.0.1', port: serverPort, method, path, headers, agent }, received => {
        if (proxy.losesAnswer(method, path!)) return void received.resume().on('end', () => answer.destroy())
        answer.writeHead(received.statusCode!, received.headers)
        pipeline(received, answer, () => {})
      })
      sent.on('error', () => answer.destroy())
      answer.on('close', () => answer.writableFinished || sent.destroy())
      asked.on('data', (piece: Buffer) => proxy.onUpload(piece.length)).pipe(sent)
    }
    const hold = proxy.holds(path!)
    if (hold !== null) hold.then(forward, forward)
    else if (proxy.latencyMs > 0) setTimeout(forward, proxy.latencyMs)
    else forward()
  })
  const proxy: StoreProxy = {
    port: await listenLocally(listener),
    latencyMs,
    counts: {},
    onUpload() {},
    losesAnswer: () => false,
    holds: () => null,
    cutOff(how = 'reset') {
      outage = how
      listener.closeAllConnections()
    },
    restore() {
      outage = null
    },
    close() {
      listener.close().closeAllConnections()
      agent.destroy()
    },
  }
  return proxy
}
