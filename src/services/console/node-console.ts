/** Starts the console that runs inside a node, with the authentication and TLS settings of one of its listeners. */

import type { Broker } from '../../broker/create-broker.js'
import type { ClientSettings } from '../../kafka-client/connections.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { wallTime } from '../../runtime/node/real-time.js'
import type { Network, TlsContext } from '../../runtime/ports.js'
import { ANONYMOUS } from '../../security/principal.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { reachableHost } from '../http/address.js'
import type { LoginListener } from '../http/login-listener.js'
import { type HttpLogin, servingNode } from '../http/logins.js'
import type { HttpServer } from '../http/server.js'
import { listenAs, type ServiceParts } from '../http/service.js'
import type { RegistryServer } from '../registry/server.js'
import { parseClusterName } from './cluster-name.js'
import { History } from './history/history.js'
import type { PersonalLogin } from './logins.js'
import { CLIENT, startConsole } from './server.js'
import type { ConsoleIdentity } from './user.js'

/** Starts the console of a node. On failure, it rejects with a message meant for the user. */
export async function startNodeConsole(parts: ServiceParts, registry: RegistryServer | null): Promise<HttpServer> {
  const { config, listener, logins, logger } = parts
  const token = config.get('console.token') || null
  const clusterName = parseClusterName(config.get('console.cluster.name'), 'console.cluster.name')
  const network = createNodeNetwork({ keepAlive: false })
  const history = new History({ broker: parts.broker, clock: createNodeClock(), logger })
  const identityOf = (login: HttpLogin | null, clientAddress: string): ConsoleIdentity => {
    const request: RegistryAccess['request'] = async (method, path, body) =>
      registry!.call(logins.callerOf(login?.principal ?? ANONYMOUS, clientAddress), method, path, body)
    return {
      name: login?.principal.name ?? null,
      isValid: async () => true,
      node: () => servingNode(parts.broker()),
      connect: async node => ({
        settings: await buildClientSettings(node!, listener, network, login),
        registry: registry && { request },
        history,
      }),
    }
  }
  const personal: PersonalLogin = {
    takesPasswords: () => logins.takesPasswords,
    logIn: async (credentials, clientAddress) => {
      // Refuse a token that has just expired. `logins.logIn` accepts it, but brokers would end the session at once.
      const current = async () => {
        const login = await logins.logIn(credentials, clientAddress)
        return login !== null && login.validUntil > wallTime() ? login : null
      }
      const login = await current()
      if (login === null) return null
      return {
        ...identityOf(login, clientAddress),
        isValid: async () => !login.isScramChanged() && (await current()) !== null,
        untilRevoked: signal => logins.untilRevoked(login, signal),
      }
    },
  }
  const server = await listenAs('console.listener', parts, address => {
    expectProtection(address.host, listener, token)
    return startConsole({
      ...address,
      login: listener.hasSasl ? personal : { identity: identityOf(null, '127.0.0.1'), token },
      tls: listener.tls,
      allowedHosts: parts.allowedHosts,
      hasRegistry: registry !== null,
      nodeId: config.node.nodeId,
      clusterName,
      isReadOnly: config.get('console.read.only'),
      audit: () => parts.broker()?.parts?.audit,
      logger,
    })
  })
  history.start()
  const close = () => {
    history.close()
    return server.close()
  }
  return { ...server, close }
}

function expectProtection(host: string, { name, hasSasl, tls }: LoginListener, token: string | null): void {
  if (hasSasl && token !== null)
    throw new Error(`people sign in as users of the listener ${name}: remove console.token`)
  if (hasSasl) return
  if (tls?.clientAuth === 'required') {
    throw new Error(
      `the listener ${name} authenticates only with mTLS, and the console does not have the users' keys: add a SASL ` +
        'listener, set http.login.listener.name, or run `ottla console` with --command-config',
    )
  }
  if (token === null && !isLoopback(host)) {
    throw new Error(
      'a console that other machines can reach needs authentication: set console.token, or add a SASL listener',
    )
  }
}

/** Builds client settings that reach this node at its bound address, as the advertised one may be unreachable. */
async function buildClientSettings(
  node: Broker,
  listener: LoginListener,
  network: Network,
  login: HttpLogin | null,
): Promise<ClientSettings> {
  const { host, port } = node.listeners.find(({ name }) => name === listener.name)!
  const advertised = node.parts!.config().node.advertisedListeners.find(({ name }) => name === listener.name)
  const own = { host, port: advertised?.port || port }
  const bound = { host: reachableHost(listener.host ?? ''), port }
  const connect: Network['connect'] = to =>
    network.connect(to.host === own.host && to.port === own.port ? { ...to, ...bound } : to)
  const tls = listener.tls && (await createClientTls(node, listener, network))
  const security = { tls, mechanism: login?.mechanism ?? null }
  return { ...CLIENT, bootstrap: [own], security, network: { ...network, connect } }
}

/** Returns a TLS context that uses the listener's current key store and trust store for each new connection. */
async function createClientTls(node: Broker, { name, hasSasl }: LoginListener, network: Network): Promise<TlsContext> {
  const engine = await network.loadTls!()
  const { rootCertificates } = await import('node:tls')
  const context = (): TlsContext => {
    const settings = node.parts!.security.tls!.settings(name, 'client')
    const trusted = [...(settings.trusted ?? rootCertificates), ...settings.identities.map(({ chain }) => chain)]
    // Without SASL, send no client certificate. Otherwise every console user would be authenticated as the node.
    return engine.createContext({ ...settings, trusted, identities: hasSasl ? settings.identities : [] })
  }
  return { accept: plain => context().accept(plain), connect: async (...args) => context().connect(...args) }
}
