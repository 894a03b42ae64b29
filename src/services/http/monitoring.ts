import { HttpError } from '../../base/http.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { Collector } from '../metrics/collector.js'
import { PROMETHEUS_CONTENT_TYPE, PrometheusText } from '../metrics/prometheus-text.js'
import { HealthCheck, type HealthReason, ROLLOUT_PAUSED } from './health.js'
import { allowedHostsOf } from './own-names.js'
import { type HttpResponse, json, type Route } from './route.js'
import { type HttpServer, startHttpServer } from './server.js'
import type { PodMonitoring, ServiceOptions } from './service.js'
import { type HttpSettings, NODE_HEADER, nodeTagOf, readHttpSettings, readOtlpUrl } from './settings.js'

export interface MonitoringOptions extends ServiceOptions {
  /** Further routes. They answer 503 until `ready` is called. */
  readonly routes?: readonly Route[] | undefined
}

/** The monitoring HTTP server and the metrics export. Both start before the node and stop after it. */
export interface Monitoring {
  /** The URL of the HTTP server, or null if none is running. */
  readonly url: string | null
  /** Call this when the node has started and has applied its seed. */
  ready(): void
  close(): Promise<void>
}

/** Starts the HTTP server and the OTLP export. On failure, it closes both and rejects with a readable message. */
export async function startMonitoring(options: MonitoringOptions): Promise<Monitoring> {
  const { config, logger, broker, podMonitoring, isImage = false } = options
  const routes = [...(options.routes ?? []), ...(podMonitoring?.routes ?? [])]
  const settings = readHttpSettings(config, isImage)
  const url = readOtlpUrl(config)
  const clock = createNodeClock()
  const health = new HealthCheck(broker)
  const isReady = (): boolean => health.whyNotReady().length === 0
  const collector = new Collector({ broker, clock, isReady, reportPod: podMonitoring?.reportMetrics })
  let server: HttpServer | null = null
  let exporter: { close(): void } | null = null
  const close = async (): Promise<void> => {
    exporter?.close()
    collector.close()
    await server?.close()
  }
  try {
    if (settings !== null) {
      const own = [
        ...healthRoutes(health, nodeTagOf(config), podMonitoring),
        metricsRoute(collector, settings.showsNames),
      ]
      server = await listen(settings, [...own, ...routes.map(route => afterStart(route, health))], options)
    }
    if (url !== null) {
      const { OtlpExport } = await import('../metrics/otlp-export.js')
      const intervalMs = config.get('metrics.otlp.interval.ms')
      exporter = new OtlpExport({ url, intervalMs, nodeId: config.node.nodeId, collector, clock, logger })
    }
  } catch (error) {
    await close()
    throw error
  }
  const isUsed = server !== null || exporter !== null
  if (!isUsed) collector.close()
  const ready = (): void => {
    health.onStarted()
    if (isUsed) collector.refresh()
  }
  return { url: server?.url ?? null, ready, close }
}

async function listen(
  settings: HttpSettings,
  routes: readonly Route[],
  { config, logger, broker }: MonitoringOptions,
): Promise<HttpServer | null> {
  const { host, port, token, showsNames, isOptional } = settings
  const allowedHosts = allowedHostsOf(config, broker)
  try {
    const server = await startHttpServer({ host, port, token, allowedHosts, routes, logger })
    if (!showsNames) logger.info({}, '/metrics leaves out topics, groups and consumer lag until http.token is set')
    if (config.get('http.controls.enable') && token === null && !isLoopback(host)) {
      logger.warn(
        {},
        `the test controls are on: everybody who reaches port ${server.port} can read and delete all data`,
      )
    }
    return server
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: string }
    const problem = `cannot serve HTTP on ${host}:${port}: ${code === 'EADDRINUSE' ? 'the port is in use' : message}`
    if (!isOptional) throw new Error(`${problem}; choose another http.listener`, { cause })
    logger.warn({}, `${problem}; continuing without /metrics and /readyz. Set KAFKA_HTTP_LISTENER to another port`)
    return null
  }
}

function afterStart(route: Route, health: HealthCheck): Route {
  const handle: Route['handle'] = request => {
    if (!health.hasStarted) throw new HttpError(503, 'the node is starting: wait until /readyz answers 200')
    return route.handle(request)
  }
  return { ...route, handle }
}

const NAMES_HIDDEN = '# This node uses TLS, SASL or ACLs. Set http.token to get the series of topics and groups.\n'

function healthRoutes(health: HealthCheck, nodeTag: string, pod: PodMonitoring | undefined): readonly Route[] {
  const whyNotInSync = async (): Promise<readonly HealthReason[]> => {
    const reasons = health.whyNotInSync()
    return reasons.length === 0 && (await pod?.isRolloutPaused()) ? [ROLLOUT_PAUSED] : reasons
  }
  const respond = (reasons: readonly HealthReason[]): HttpResponse => {
    const ok = reasons.length === 0
    const response = json({ ok, reasons }, ok ? 200 : 503)
    return { ...response, headers: { ...response.headers, [NODE_HEADER]: nodeTag } }
  }
  return [
    { method: 'GET', path: '/livez', isPublic: true, handle: () => respond(health.whyNotAlive()) },
    {
      method: 'GET',
      path: '/readyz',
      isPublic: true,
      handle: async ({ query }) => respond(query.has('in-sync') ? await whyNotInSync() : health.whyNotReady()),
    },
  ]
}

/** Creates the route /metrics. Requests that arrive during a scrape share its result. */
function metricsRoute(collector: Collector, showsNames: boolean): Route {
  let running: Promise<HttpResponse> | null = null
  const scrape = async (): Promise<HttpResponse> => {
    const text = new PrometheusText()
    await collector.collect(text.report, showsNames)
    const body = showsNames ? text.finish() : [Buffer.from(NAMES_HIDDEN), ...text.finish()]
    return { status: 200, headers: { 'content-type': PROMETHEUS_CONTENT_TYPE }, body }
  }
  return { method: 'GET', path: '/metrics', handle: () => (running ??= scrape().finally(() => (running = null))) }
}
