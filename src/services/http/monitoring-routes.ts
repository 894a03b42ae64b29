import type { Collector } from '../metrics/collector.js'
import { PROMETHEUS_CONTENT_TYPE, PrometheusText } from '../metrics/prometheus-text.js'
import type { Health, Reason } from './health.js'
import { type HttpResponse, json, type Route } from './route.js'
import { NODE_HEADER } from './settings.js'

const NAMES_HIDDEN = '# This node uses TLS, SASL or ACLs. Set http.token to get the series of topics and groups.\n'

export function healthRoutes(health: Health, nodeTag: string): readonly Route[] {
  const respond = (reasons: readonly Reason[]): HttpResponse => {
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
      handle: ({ query }) => respond(query.has('in-sync') ? health.whyNotInSync() : health.whyNotReady()),
    },
  ]
}

/** Creates the route /metrics. Requests that arrive during a scrape share its result. */
export function metricsRoute(collector: Collector, showsNames: boolean): Route {
  let running: Promise<HttpResponse> | null = null
  const scrape = async (): Promise<HttpResponse> => {
    const text = new PrometheusText()
    await collector.collect(text.report, showsNames)
    const body = showsNames ? text.finish() : [Buffer.from(NAMES_HIDDEN), ...text.finish()]
    return { status: 200, headers: { 'content-type': PROMETHEUS_CONTENT_TYPE }, body }
  }
  return { method: 'GET', path: '/metrics', handle: () => (running ??= scrape().finally(() => (running = null))) }
}
