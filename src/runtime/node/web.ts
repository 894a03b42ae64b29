import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { TlsSettings, Web, WebRequest, WebResponse } from '../ports.js'
import { connectionLookup } from './name-lookups.js'
import { pause, startTimer } from './real-time.js'

const HTTPS_PORT = 443

/** Creates the HTTP client. The HTTP modules of Node.js are loaded on the first request. */
export function createNodeWeb(): Web {
  return { request, pause }
}

function isConnecting(socket: Socket | null): boolean {
  return socket?.connecting === true && !socket.destroyed
}

/** Opens a TLS connection, and resolves only after the server is verified, as requests may carry credentials. */
async function connectTls({ url, signal, connectTimeoutMs }: WebRequest, settings: TlsSettings): Promise<Socket> {
  const { connectVerified, buildTlsOptions } = await import('./tls.js')
  const { PeerVerifier } = await import('./tls-peer.js')
  const address = { host: url.hostname.replace(/^\[(.*)\]$/, '$1'), port: Number(url.port || HTTPS_PORT) }
  signal.throwIfAborted()
  let stopWaiting = (): void => {}
  return new Promise<Socket>((resolve, reject) => {
    const lookup = connectionLookup({
      isWaiting: () => isConnecting(socket),
      abort: why => socket.destroy(new Error(why)),
    })
    const options = { ...buildTlsOptions(settings), ...address, lookup }
    const socket: Socket = connectVerified(options, new PeerVerifier(settings), () => resolve(socket))
    socket.on('error', reject)
    const abort = () => socket.destroy(new Error('the request was aborted'))
    const cancelTimer = startTimer(connectTimeoutMs, () =>
      socket.destroy(new Error(`no connection within ${connectTimeoutMs} ms`)),
    )
    signal.addEventListener('abort', abort)
    stopWaiting = () => {
      cancelTimer()
      signal.removeEventListener('abort', abort)
    }
  }).finally(() => stopWaiting())
}

async function request(asked: WebRequest): Promise<WebResponse> {
  const { url, headers, body, signal, bytesMax } = asked
  const client = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
  const socket = url.protocol === 'https:' && asked.tls !== null ? await connectTls(asked, asked.tls) : null
  const transport = socket === null ? { agent: false } : { createConnection: () => socket, defaultPort: HTTPS_PORT }

  let cancelTimer = (): void => {}
  return new Promise<WebResponse>((resolve, reject) => {
    const { method = body === null ? 'GET' : 'POST' } = asked
    const lookup = connectionLookup({ isWaiting: () => isConnecting(sent.socket), abort: why => fail(new Error(why)) })
    const sent: ClientRequest = client.request(url, {
      ...transport,
      lookup,
      rejectUnauthorized: true,
      method,
      headers,
      signal,
    })

    const fail = (error: Error): void => {
      reject(error)
      sent.destroy()
      socket?.destroy()
    }

    const limit = (ms: number, what: string): void => {
      cancelTimer()
      cancelTimer = startTimer(ms, () => fail(new Error(`no ${what} within ${ms} ms`)))
    }
    const onConnected = (): void => limit(asked.readTimeoutMs, 'complete response')
    if (socket === null) limit(asked.connectTimeoutMs, 'connection')
    else onConnected()
    sent.on('socket', opened => opened.once('connect', onConnected))

    sent.on('error', fail)
    sent.on('response', response => {
      const chunks: Buffer[] = []
      let size = 0
      response.on('data', (chunk: Buffer) => {
        size += chunk.length
        if (size > bytesMax) fail(new Error(`the response is larger than ${bytesMax} bytes`))
        else chunks.push(chunk)
      })
      response.on('error', fail)
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks) }))
    })

    sent.end(body ?? undefined)
  }).finally(() => cancelTimer())
}
