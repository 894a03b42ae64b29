import { atLeast, boolean, int, list, password, string } from '../option.js'

const OWN = { internal: true } as const

/** The HTTP server and the export of metrics. */
export const httpOptions = {
  'http.listener': string(
    null,
    'Address of the HTTP server for health checks and metrics: a port on loopback, host:port, or :port for every ' +
      'interface. Empty turns it off. Not in Kafka.',
    OWN,
  ),
  'http.token': password('Bearer token that HTTP requests need, except /livez and /readyz. Not in Kafka.', OWN),
  'http.allowed.hosts': list(
    '',
    'More host names by which clients may call the metrics, the schema registry and the console without HTTPS or ' +
      'authentication. *.example.com matches all subdomains, and * every name. Not in Kafka.',
    OWN,
  ),
  'http.controls.enable': boolean(
    false,
    'Serves the test controls over HTTP. They can read and delete all data. Not in Kafka.',
    OWN,
  ),
  'http.login.listener.name': string(
    null,
    'The Kafka listener whose TLS and authentication the schema registry and the console use; by default the most ' +
      'protected one. Not in Kafka.',
    OWN,
  ),
  'metrics.otlp.endpoint': string(
    null,
    'URL of an OpenTelemetry collector that receives the metrics by OTLP/HTTP. Not in Kafka.',
    OWN,
  ),
  'metrics.otlp.interval.ms': int(60_000, 'Pause between two exports to the OpenTelemetry collector. Not in Kafka.', {
    ...OWN,
    rule: atLeast(100),
  }),
}

export const consoleOptions = {
  'console.listener': string(
    null,
    'Address of the web console: a port on loopback, host:port, or :port for every interface. Beyond loopback it ' +
      'needs SASL or console.token. Empty turns it off. Not in Kafka.',
    OWN,
  ),
  'console.token': password(
    'The secret with which people sign in to the console of a node without SASL. Not in Kafka.',
    OWN,
  ),
  'console.cluster.name': string(
    null,
    'The cluster name that the console shows on every page, also before sign-in. At most 64 characters. Not in Kafka.',
    OWN,
  ),
  'console.read.only': boolean(false, 'The console refuses all changes. Not in Kafka.', OWN),
}
