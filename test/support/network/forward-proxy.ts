import { EventEmitter } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { connect } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { listenLocally } from '../../harness/ports.js'

/** A proxy as HTTPS_PROXY names it. Whichever host a client asks for, it gets `serverPort` on loopback. */
export async function startForwardProxy(serverPort: number, tls?: { readonly key: string; readonly cert: string }) {
  const listener = tls === undefined ? createServer() : createSecureServer(tls)
  const server = { host: '127.0.0.1', port: serverPort }
  const tunnels: Duplex[] = []
  const record = ({ method, url, headers }: IncomingMessage): void => {
    const login = Buffer.from(headers['proxy-authorization']?.slice('Basic '.length) ?? '', 'base64')
    proxy.requests.push(`${method} ${url} ${login}`.trim())
  }
  listener.on('request', (asked: IncomingMessage, answer: ServerResponse) => {
    record(asked)
    if (proxy.status === null) return
    if (proxy.status !== 200) return void answer.writeHead(proxy.status).end('<html>No</html>')
    const { method, url, headers } = asked
    const path = url!.replace(/^http:\/\/[^/]+/, '')
    const sent = request({ ...server, method, path, headers }, received => {
      pipeline(received, answer.writeHead(received.statusCode!, received.headers), () => {})
    })
    asked.pipe(sent.on('error', () => answer.destroy()))
  })
  listener.on('connect', (asked: IncomingMessage, socket: Duplex) => {
    record(asked)
    tunnels.push(socket.on('error', () => {}))
    proxy.events.emit('tunnel', socket)
    if (proxy.status !== null) socket.write(`HTTP/1.1 ${proxy.status} Answer\r\n\r\n`)
    if (proxy.status === 200) pipeline(socket, connect(server), socket, () => {})
  })
  const proxy = {
    address: `127.0.0.1:${await listenLocally(listener)}`,
    /** The method, the target and the login of each request. */
    requests: [] as string[],
    /** Another status refuses all requests, and null leaves them without an answer. */
    status: 200 as number | null,
    events: new EventEmitter(),
    close(): void {
      listener.close().closeAllConnections()
      for (const socket of tunnels) socket.destroy()
    },
  }
  return proxy
}
