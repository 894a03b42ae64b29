import { HttpError, type Method } from '../../base/http.js'
import type { Broker } from '../../broker/create-broker.js'
import { JobThread, scriptBeside } from '../../runtime/node/job-thread.js'
import { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { CompatibilityLevel } from '../../serde/registry/stored/records.js'
import { type Caller, servingNode } from '../http/logins.js'
import { type HttpRequest, type HttpResponse, json } from '../http/route.js'
import { Router } from '../http/router.js'
import { type HttpServer, startHttpServer } from '../http/server.js'
import { listenAs, type ServiceParts } from '../http/service.js'
import { withAudit } from './audit.js'
import { withConfirmedAbsence } from './confirmed-absence.js'
import { ParsedSchemas, type SchemaThread } from './operations/parsed-schemas.js'
import { REGISTRY_JSON } from './rest/media-types.js'
import { registryRoutes } from './rest/routes.js'
import { TopicLog } from './store/topic-log.js'
import { SchemaIdCheck } from './validation/schema-id-check.js'

/** The worker thread for large schemas, shared by all registries in the process. It starts with its first job. */
let thread: SchemaThread | undefined

/** The registry's HTTP server. It keeps its port across node restarts, but each restart gets a new registry. */
export class RegistryServer {
  readonly #parts: ServiceParts
  readonly #runs = new Map<Broker, { readonly log: TopicLog<RegistryState>; readonly router: Router }>()
  /**
   * The caller of each request, keyed by the request's AbortSignal. An in-process request sets its caller in advance,
   * and so skips authentication.
   */
  readonly #callers = new WeakMap<AbortSignal, Caller>()
  #server: HttpServer | null = null

  constructor(parts: ServiceParts) {
    this.#parts = parts
  }

  /** Starts the server and returns its URL. Rejects with a message for the user. */
  async listen(): Promise<string> {
    const { listener, allowedHosts, logger } = this.#parts
    this.#server = await listenAs('registry.listener', this.#parts, address =>
      startHttpServer({
        ...address,
        logger,
        tls: listener.tls,
        login: listener.hasSasl ? 'password' : null,
        allowedHosts,
        // Collapse repeated slashes, which a client sends if its base URL ends with a slash.
        routes: { find: (method, path) => this.#router().find(method, path.replace(/\/{2,}/g, '/')) },
        errorOf,
      }),
    )
    return this.#server.url
  }

  /** Opens a registry when the node has started, and closes it when the node has stopped. */
  onRun(broker: Broker): void {
    this.#runs.get(broker)?.log.close()
    this.#runs.delete(broker)
    if (broker.isServing) this.#openRegistry(broker)
  }

  /** Handles a request from within this process, whose caller is already identified. */
  async call(caller: Caller, method: Method, url: string, value: unknown): Promise<{ status: number; body: unknown }> {
    const [path = ''] = url.split('?', 1)
    const { route, params } = this.#router().find(method, path)
    const { signal } = new AbortController()
    this.#callers.set(signal, caller)
    const { status, body = '' } = await route.handle({
      path,
      params,
      query: new URLSearchParams(url.slice(path.length)),
      signal,
      clientAddress: '',
      certificate: () => null,
      header: name => (name === 'content-type' ? REGISTRY_JSON : undefined),
      bytes: async () => Buffer.from(JSON.stringify(value) ?? ''),
      json: async () => value,
    })
    try {
      return { status, body: JSON.parse((typeof body === 'string' ? body : Buffer.concat(body).toString()) || 'null') }
    } catch {
      throw new HttpError(502, 'the response of the schema registry is not JSON')
    }
  }

  async close(): Promise<void> {
    for (const { log } of this.#runs.values()) log.close()
    this.#runs.clear()
    await this.#server?.close()
  }

  /** Starts to load the schemas. The routes may be called at once: requests wait until the schemas are loaded. */
  #openRegistry(broker: Broker): void {
    const parts = broker.parts!
    const { clock, logger } = parts.ports
    const log = new TopicLog(broker, () => new RegistryState())
    thread ??= new JobThread(scriptBeside(import.meta.url, 'schema-worker'))
    const schemas = new ParsedSchemas(thread, logger)
    const parse = schemas.parse.bind(schemas)
    if (parts.broker !== null) parts.broker.replicas.schemaCheck = new SchemaIdCheck({ log, parse })

    const callerOf = ({ signal }: HttpRequest) => this.#callers.get(signal)
    const identify = async (request: HttpRequest): Promise<Caller> => {
      const caller = callerOf(request) ?? (await this.#parts.logins.identify(request))
      this.#callers.set(request.signal, caller)
      return caller
    }
    const defaultLevel = parts.config().get('registry.compatibility.level').toUpperCase() as CompatibilityLevel
    const routes = registryRoutes({ log, identify, clock, defaultLevel, clusterId: () => broker.clusterId, schemas })
    const state = () => log.content
    const wrapped = routes.map(route => withAudit(withConfirmedAbsence(route, log), parts.audit, callerOf, state))
    this.#runs.set(broker, { log, router: new Router(wrapped) })
  }

  #router(): Router {
    return this.#runs.get(servingNode(this.#parts.broker()))!.router
  }
}

function errorOf({ status, message }: HttpError): HttpResponse {
  return { ...json({ error_code: status, message }, status), headers: { 'content-type': REGISTRY_JSON } }
}
