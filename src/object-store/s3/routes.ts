/**
 * Connects to a server directly or through a proxy. Proxied HTTPS uses a CONNECT tunnel. Proxied HTTP sends the request
 * itself to the proxy, because most proxies allow tunnels only to port 443.
 */
import * as http from 'node:http'
import * as https from 'node:https'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import * as tls from 'node:tls'
import { connectionLookup } from '../../runtime/node/name-lookups.js'
import type { Millis } from '../../runtime/ports.js'
import { type HttpProxy, hostAndPort } from './proxies.js'
import { kindOfCode, S3Error } from './s3-error.js'

type OnConnection = (error: Error | null, socket?: Duplex) => void

interface RouteOptions extends https.RequestOptions {
  /** Opens a CONNECT tunnel through the proxy. The HTTPS agent calls it when it has no idle tunnel to reuse. */
  readonly openTunnel?: (done: OnConnection) => void
}

export interface StartedRequest {
  readonly sent: http.ClientRequest
  /** Aborts the request, including any pending CONNECT to the proxy. */
  destroy(): void
}

/** Pools keep-alive connections for plain HTTP, HTTPS and proxy tunnels. */
export class Routes {
  readonly #plain: http.Agent
  readonly #secure: https.Agent
  readonly #tunnels: https.Agent
  readonly #trust: tls.ConnectionOptions

  constructor(unusedMs: Millis, trust: Pick<tls.ConnectionOptions, 'ca' | 'rejectUnauthorized'>) {
    const reuse = { keepAlive: true, timeout: unusedMs }
    this.#plain = new http.Agent(reuse)
    this.#secure = new https.Agent({ ...reuse, ...trust })
    this.#tunnels = Object.assign(new https.Agent({ ...reuse, ...trust }), {
      createConnection: (options: RouteOptions, done: OnConnection) => options.openTunnel!(done),
    })
    this.#trust = trust
  }

  start(method: string, url: URL, headers: http.OutgoingHttpHeaders, proxy: HttpProxy | null): StartedRequest {
    let connect: http.ClientRequest | undefined
    let sent: http.ClientRequest
    if (proxy === null) sent = this.#request(url, { method, headers })
    else if (url.protocol === 'http:') sent = this.#askProxy(proxy, method, url.href, { ...headers, host: url.host })
    else {
      const openTunnel = (done: OnConnection): void => {
        connect = this.#openTunnel(proxy, url, done)
      }
      sent = this.#request(url, { method, headers, agent: this.#tunnels, openTunnel })
    }
    const destroy = (): void => {
      sent.destroy()
      connect?.destroy()
    }
    return { sent, destroy }
  }

  close(): void {
    for (const agent of [this.#plain, this.#secure, this.#tunnels]) agent.destroy()
  }

  #request(url: URL, options: RouteOptions): http.ClientRequest {
    const isSecure = url.protocol === 'https:'
    const sent: http.ClientRequest = (isSecure ? https : http).request(url, {
      agent: isSecure ? this.#secure : this.#plain,
      lookup: connectionLookup({
        isWaiting: () => !sent.destroyed && sent.socket?.connecting === true,
        abort: reason => sent.destroy(new Error(reason)),
      }),
      ...options,
    })
    return sent
  }

  #askProxy(proxy: HttpProxy, method: string, path: string, headers: http.OutgoingHttpHeaders): http.ClientRequest {
    // Verify the proxy's certificate against the proxy's name. By default, Node.js would use the Host header.
    const servername = serverName(proxy.url)
    return this.#request(proxy.url, { method, path, headers: { ...headers, ...proxy.headers }, servername })
  }

  #openTunnel(proxy: HttpProxy, url: URL, done: OnConnection): http.ClientRequest {
    const { host, port } = hostAndPort(url)
    const target = `${url.hostname}:${port}`
    const connect = this.#askProxy(proxy, 'CONNECT', target, { host: target })
    connect.on('error', done)
    connect.on('connect', ({ statusCode: status = 0 }, socket) => {
      if (status >= 200 && status < 300) {
        done(null, tls.connect({ ...this.#trust, socket, host, servername: serverName(url) }))
        return
      }
      socket.destroy()
      const reason = status === 407 ? ', which asks for a valid user and password' : ''
      done(new S3Error(kindOfCode('', status), `CONNECT ${target} was answered with HTTP status ${status}${reason}`))
    })
    return connect.end()
  }
}

/** The TLS server name (SNI) for a URL. It is empty for an IP address, which TLS does not allow there. */
function serverName(url: URL): string {
  const { host } = hostAndPort(url)
  return isIP(host) === 0 ? host : ''
}
