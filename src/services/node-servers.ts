import type { Broker } from '../broker/create-broker.js'
import { ALL_PERMISSIONS } from '../security/acl/authorizer.js'
import { ANONYMOUS } from '../security/principal.js'
import type { RegistryAccess } from '../serde/registry/registry-calls.js'
import type { Monitoring } from './http/monitoring.js'
import type { Route } from './http/route.js'
import type { HttpServer } from './http/server.js'
import type { ServiceOptions } from './http/service.js'
import type { RegistryServer } from './registry/server.js'

/** Loads the routes of the test controls. It is called only if `http.controls.enable` is set. */
export type LoadRoutes = () => Promise<readonly Route[]>

/**
 * A node's HTTP servers: monitoring, schema registry and console. They start before the node and stop after it. A
 * server's code is loaded only if that server is enabled.
 */
export class NodeServers {
  #monitoring: Monitoring | null = null
  #registry: RegistryServer | null = null
  #registryUrl: string | null = null
  #console: HttpServer | null = null
  #isReady = false

  /** Pass this as the node's `onRun` hook, which is called when the node starts or stops. */
  readonly onRun = (broker: Broker): void => this.#registry?.onRun(broker)

  /** Pass this as the node's port `isSeeding`. */
  readonly isSeeding = (): boolean => !this.#isReady

  get urls() {
    const httpUrl = this.#monitoring?.url ?? null
    return { httpUrl, registryUrl: this.#registryUrl, consoleUrl: this.#console?.url ?? null }
  }

  /** Returns registry access that bypasses ACLs, for seeds and test controls. Null if the node runs no registry. */
  readonly registry = (): RegistryAccess | null => {
    const server = this.#registry
    const caller = { principal: ANONYMOUS, permissions: ALL_PERMISSIONS }
    return (
      server && { url: this.#registryUrl, request: (method, path, body) => server.call(caller, method, path, body) }
    )
  }

  /** Starts the configured servers. On failure, it closes them all and rejects with a message for the user. */
  async start(options: ServiceOptions, loadControls: LoadRoutes | null): Promise<void> {
    try {
      await this.#startMonitoring(options, loadControls)
      await this.#startServices(options)
    } catch (error) {
      await this.close()
      throw error
    }
  }

  /** Call this when the node has started and has applied its seed. */
  ready(): void {
    this.#isReady = true
    this.#monitoring?.ready()
  }

  async close(): Promise<void> {
    await Promise.all([this.#console?.close(), this.#registry?.close(), this.#monitoring?.close()])
  }

  async #startMonitoring(options: ServiceOptions, loadControls: LoadRoutes | null): Promise<void> {
    const { config, isImage } = options
    const hasControls = loadControls !== null && config.get('http.controls.enable')
    if (!(isImage || hasControls || config.get('http.listener') || config.get('metrics.otlp.endpoint'))) return
    const { startMonitoring } = await import('./http/monitoring.js')
    const routes = hasControls ? await loadControls() : []
    this.#monitoring = await startMonitoring({ ...options, routes })
  }

  async #startServices(options: ServiceOptions): Promise<void> {
    const { config, logger } = options
    const [registry, console] = [config.get('registry.listener'), config.get('console.listener')]
    if (!registry && !console) return
    if (!config.node.roles.broker) return logger.warn({}, 'only brokers serve the schema registry and the console')
    const parts = (await import('./http/service.js')).servicePartsOf(options)
    if (registry) {
      const { RegistryServer } = await import('./registry/server.js')
      this.#registry = new RegistryServer(parts)
      this.#registryUrl = await this.#registry.listen()
    }
    if (!console) return
    const { startNodeConsole } = await import('./console/node-console.js')
    this.#console = await startNodeConsole(parts, this.#registry)
  }
}
