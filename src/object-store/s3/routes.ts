/**
 * Connects to a server directly or through a proxy. Proxied HTTPS uses a CONNECT tunnel. Proxied HTTP sends the request
 * itself to the proxy, because most proxies allow tunnels only to port 443.
 */
import * as http from 'node:http'
import * as https from 'node:https'
import { isIP } from 'node:net'
import { HttpsProxyAgent } from 'https-proxy-agent'
import { connectionLookup } from '../../runtime/node/name-lookups.js'
import type { Millis } from '../../runtime/ports.js'
import { type HttpProxy, hostAndPort } from './proxies.js'
import { kindOfCode, S3Error } from './s3-error.js'

type Trust = Pick<https.RequestOptions, 'ca' | 'rejectUnauthorized'>

interface RouteOptions extends https.RequestOptions {
  /** Closes the connection to the proxy. Destroying a request does not, while it still waits for its tunnel. */
  readonly tunnelSignal?: AbortSignal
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
  /** One agent is enough, because a client has only one proxy for HTTPS. */
  #tunnels: http.Agent | undefined
  readonly #options: https.AgentOptions
  readonly #trust: Trust

  constructor(unusedMs: Millis, trust: Trust) {
    this.#options = { keepAlive: true, timeout: unusedMs, ...trust }
    this.#plain = new http.Agent(this.#options)
    this.#secure = new https.Agent(this.#options)
    this.#trust = trust
  }

  start(method: string, url: URL, headers: http.OutgoingHttpHeaders, proxy: HttpProxy | null): StartedRequest {
    if (proxy === null) return this.#request(url, { method, headers })
    if (url.protocol === 'http:') {
      // Verify the proxy's certificate against the proxy's name. By default, Node.js would use the Host header.
      const { host } = hostAndPort(proxy.url)
      const forwarded = { method, path: url.href, headers: { ...headers, ...proxy.headers, host: url.host } }
      return this.#request(proxy.url, { ...forwarded, servername: isIP(host) === 0 ? host : '' })
    }
    this.#tunnels ??= createTunnelAgent(proxy, this.#options)
    return this.#request(url, { method, headers, agent: this.#tunnels, ...this.#trust }, new AbortController())
  }

  close(): void {
    for (const agent of [this.#plain, this.#secure, this.#tunnels]) agent?.destroy()
  }

  #request(url: URL, options: https.RequestOptions, tunnel?: AbortController): StartedRequest {
    const isSecure = url.protocol === 'https:'
    const destroy = (error?: Error): void => {
      sent.destroy(error)
      tunnel?.abort()
    }
    const sent: http.ClientRequest = (isSecure ? https : http).request(url, {
      agent: isSecure ? this.#secure : this.#plain,
      lookup: connectionLookup({
        isWaiting: () => !sent.destroyed && sent.socket?.connecting !== false,
        abort: reason => destroy(new Error(reason)),
      }),
      ...(tunnel && { tunnelSignal: tunnel.signal }),
      ...options,
    })
    return { sent, destroy }
  }
}

function createTunnelAgent(proxy: HttpProxy, options: https.AgentOptions): http.Agent {
  const agent = new HttpsProxyAgent(proxy.url, { ...options, headers: proxy.headers })
  const connect = agent.connect.bind(agent)
  agent.connect = async (sent, target) => {
    const { lookup, tunnelSignal: signal, host, port } = target as RouteOptions
    Object.assign(agent.connectOpts, { lookup, signal })
    let status = 0
    sent.once('proxyConnect', ({ statusCode }) => (status = statusCode))
    const socket = await connect(sent, target)
    if (status === 200) return socket
    // The agent would pass the proxy's refusal on as if it were the answer of the server.
    const reason = status === 407 ? ', which asks for a valid user and password' : ''
    throw new S3Error(
      kindOfCode('', status),
      `CONNECT ${host}:${port} was answered with HTTP status ${status}${reason}`,
    )
  }
  return agent
}
