import { type CompressionType, compress, compressionCodeOf } from '#protocol/records/compression/compression.js'
import { BARRIER } from './barriers.js'
import { ask, type Step } from './step.js'

const CLIENT_METRICS = 16
const SUBSCRIPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'by-id': { metrics: 'org.apache.kafka.producer., b,a', 'interval.ms': '200000', match: 'client_id=push.*' },
  'by-software': { metrics: 'c,a', match: 'client_software_name=probe,client_software_version = 1\\..*' },
  'by-address': {
    metrics: '*,d',
    match: 'client_id=local,client_source_address=127\\.0\\.0\\.1,client_source_port=\\d+',
  },
  'by-default': { metrics: 'e', 'interval.ms': '600000', match: 'client_id=plain,client_software_name=unknown' },
}

function alter(configOperation: 0 | 1): Step[] {
  const resources = Object.entries(SUBSCRIPTIONS).map(([resourceName, configs]) => ({
    resourceType: CLIENT_METRICS,
    resourceName,
    configs: Object.entries(configs).map(([name, value]) => ({ name, value, configOperation })),
  }))
  const retry = { pointer: '/pushIntervalMs', until: configOperation === 0 ? 200_000 : 300_000 }
  return [
    ask('IncrementalAlterConfigs', 1, { resources }, { sort: ['/responses'] }),
    ask('GetTelemetrySubscriptions', 0, {}, { client: 'push', retry, ignore: ['clientInstanceId', 'subscriptionId'] }),
    // Kafka applies the subscriptions one by one.
    BARRIER,
  ]
}

/** The requests of one client instance. */
function instance(number: number, client = 'pusher', on = 'telemetry') {
  const clientInstanceId = Buffer.from(`instance ${number}`.padEnd(16)).toString('base64url')
  const saved = `subscription${number}`
  const get = (more: Step = {}) => ask('GetTelemetrySubscriptions', 0, { clientInstanceId }, { client, on, ...more })
  const push = (fields: object = {}) =>
    ask('PushTelemetry', 0, { clientInstanceId, subscriptionId: `$${saved}`, ...fields }, { client, on })
  return { subscribe: get({ save: { [saved]: '/subscriptionId' } }), get: get(), push }
}

function compressed(type: CompressionType, bytes: number): object {
  return { compressionType: compressionCodeOf(type), metrics: compress(type, Buffer.alloc(bytes)).toString('base64') }
}

function pushSteps(): Step[] {
  const firstPushes = [
    {},
    { terminating: true },
    { subscriptionId: 1 },
    { subscriptionId: 1, compressionType: 5, terminating: true },
    ...[-1, 1, 5].map(compressionType => ({ compressionType })),
    ...[1, 2, 3, 4].map(compressionType => ({ compressionType, metrics: { hex: 'ff'.repeat(30) } })),
    ...(['none', 'gzip', 'snappy', 'lz4'] as const).flatMap(type => [
      compressed(type, 9),
      compressed(type, 2 ** 20 + 1),
    ]),
    compressed('gzip', 2 ** 20),
  ]
  return firstPushes.flatMap((fields, index) => {
    const { subscribe, get, push } = instance(100 + index)
    return [subscribe, push(fields), get, push(), push({ terminating: true }), push({ terminating: true })]
  })
}

/** Client telemetry. Both brokers answer, though they export nothing. */
export function telemetrySteps(): Step[] {
  const early = instance(1)
  const software = { clientSoftwareName: 'probe', clientSoftwareVersion: '1.2' }
  return [
    early.subscribe,
    early.get,
    ...alter(0),
    early.push(),
    early.subscribe,
    early.push(),
    ...['pusher', 'a-pusher', 'local', 'plain'].map((client, index) => instance(10 + index, client).get),
    ask('ApiVersions', 3, software, { on: 'probe', ignore: ['/apiKeys', '/supportedFeatures', '/finalizedFeatures'] }),
    ...['pusher', 'local', 'plain'].map((client, index) => instance(20 + index, client, 'probe').get),
    ...['A', 'Q'].map(last => ask('PushTelemetry', 0, { clientInstanceId: 'A'.repeat(21) + last })),
    instance(30).push({ subscriptionId: 0 }),
    ...pushSteps(),
    { close: 'probe' },
    { about: 'after its connection has closed', ...instance(22).get, retry: { pointer: '/errorCode', until: 0 } },
    ...alter(1),
    { close: 'telemetry' },
  ]
}
