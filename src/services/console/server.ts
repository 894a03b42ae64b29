import { ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { HttpError } from '../../base/http.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import type { AuditLog } from '../../request/audit/audit-log.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import type { Logger } from '../../runtime/ports.js'
import type { HttpAddress } from '../http/address.js'
import type { AllowedHosts } from '../http/allowed-hosts.js'
import { type HttpRequest, json, type Route } from '../http/route.js'
import { Router } from '../http/router.js'
import type { ServerTls } from '../http/secure-server.js'
import { type HttpServer, startHttpServer } from '../http/server.js'
import { assetRoutes } from './assets.js'
import { auditConsoleRequest } from './audit.js'
import { expectClusterId, expectClusterName } from './expected-cluster.js'
import { ConsoleLogins, type PersonalLogin, type SharedLogin } from './logins.js'
import type { ConsoleRoute } from './route.js'
import { consoleRoutes } from './routes.js'
import { withTypedAddresses } from './typed-addresses.js'
import type { User } from './user.js'

/** The settings of the console's Kafka clients. */
export const CLIENT = { clientId: 'ottla-console', timeoutMs: 10_000 } as const

export interface ConsoleOptions extends HttpAddress {
  readonly login: SharedLogin | PersonalLogin
  readonly tls: ServerTls | null
  readonly allowedHosts?: AllowedHosts
  readonly hasRegistry: boolean
  /** The id of the node that serves the console. Null for the standalone `ottla console`. */
  readonly nodeId: number | null
  /** The name under which the page shows the cluster. It is public, because the sign-in form shows it. */
  readonly clusterName?: string | null
  readonly isReadOnly: boolean
  /** Returns the node's audit log, or undefined while the node is down. `ottla console` has no audit log. */
  readonly audit?: () => Pick<AuditLog, 'write'> | undefined
  readonly logger: Logger
}

/** Serves the page and its API. Rejects with the error of the operating system if it cannot listen. */
export async function startConsole(options: ConsoleOptions): Promise<HttpServer> {
  const { host, port, tls, allowedHosts, logger } = options
  const logins = new ConsoleLogins(options.login, createNodeClock())
  const end = new AbortController()
  const views = consoleRoutes(end.signal, logger, options.clusterName).map(route =>
    'takesTicket' in route ? route : forUsers(route, logins, options),
  )
  const routes = withTypedAddresses(new Router([...assetRoutes(), ...sessionRoutes(logins, options), ...views]))
  const login = logins.isRequired ? 'session' : null
  const release = (): void => {
    logins.close()
    end.abort()
  }
  try {
    const server = await startHttpServer({ host, port, tls, login, allowedHosts, logger, routes })
    return { ...server, close: () => server.close().then(release) }
  } catch (error) {
    release()
    throw error
  }
}

function sessionRoutes(logins: ConsoleLogins, options: ConsoleOptions): Route[] {
  const { hasRegistry, nodeId, isReadOnly, clusterName = null } = options
  const path = '/api/session'
  const describe: Route['handle'] = async request => {
    const found = await logins.userOf(request)
    const user = found?.identity.name ?? null
    return json({ login: logins.kind, isLoggedIn: found !== null, user, hasRegistry, nodeId, isReadOnly, clusterName })
  }
  const logIn: Route['handle'] = async request => {
    expectClusterName(request, clusterName)
    return json({ key: await logins.logIn(request) })
  }
  const logOut: Route['handle'] = request => {
    logins.logOut(request)
    return json({})
  }
  return [
    { method: 'GET', path, handle: describe },
    { method: 'POST', path, handle: logIn },
    { method: 'DELETE', path, handle: logOut },
  ]
}

function forUsers(route: ConsoleRoute, logins: ConsoleLogins, options: ConsoleOptions): Route {
  const { isReadOnly, audit, clusterName } = options
  const { method, path, isReading = method === 'GET' } = route
  const serve = async (request: HttpRequest, user: User | null) => {
    expectClusterName(request, clusterName)
    if (user === null) throw notLoggedIn()
    if (isReadOnly && !isReading) throw new HttpError(403, 'This console is read-only.')
    if (!isReading) {
      // A change outlives its session once it has begun, so it must not begin with a body that was held back.
      await request.bytes()
      if ((await logins.userOf(request)) === null) throw notLoggedIn()
    }
    const context = await user.context()
    try {
      await expectClusterId(request, context, isReading)
      const result = route.handle(request, context)
      return json(await (isReading ? result : user.finish(result)))
    } catch (error) {
      // The token may have expired, or the password may have changed, during the request.
      if ((await logins.userOf(request)) === null) throw notLoggedIn()
      if (context.signal.aborted) throw new HttpError(503, 'The broker has restarted.')
      throw error instanceof Failure ? new HttpError(statusOf(error), error.message) : error
    }
  }
  const handle: Route['handle'] = async request => {
    const user = await logins.userOf(request)
    const response = serve(request, user)
    return isReading ? response : auditConsoleRequest(audit?.(), route, request, user, response)
  }
  return { method, path, handle }
}

function notLoggedIn(): HttpError {
  return new HttpError(401, 'Sign in first.', { 'www-authenticate': 'Bearer' })
}

function statusOf({ status, code }: Failure): number {
  const name = errorName(code)
  if (name.endsWith('AUTHORIZATION_FAILED')) return 403
  if (code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || name.endsWith('NOT_FOUND')) return 404
  return status === Status.UNREACHABLE || isRetriable(code) ? 503 : 400
}
