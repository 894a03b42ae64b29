import type { TestControls } from '../control/control-types.js'
import type { Monitoring, MonitoringOptions } from '../http/monitoring.js'

/** Starts the HTTP server and the export of metrics if the options ask for them. Otherwise their code is not loaded. */
export async function monitorIfConfigured(
  options: Omit<MonitoringOptions, 'routes'>,
  controls: TestControls | null,
): Promise<Monitoring | null> {
  const { config, isImage } = options
  const hasControls = controls !== null && config.get('http.controls.enable')
  if (!(isImage || hasControls || config.get('http.listener') || config.get('metrics.otlp.endpoint'))) return null
  const { startMonitoring } = await import('../http/monitoring.js')
  const routes = hasControls ? (await import('../http/controls/routes.js')).controlRoutes(controls) : []
  return startMonitoring({ ...options, routes })
}
