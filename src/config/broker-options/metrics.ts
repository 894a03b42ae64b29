import { ANY_LIST, atLeast, int, list, long, string } from '../option.js'

export const metricsOptions = {
  'metrics.num.samples': int(2, 'Samples kept for a metric.', {
    rule: atLeast(1),
    effective: false,
  }),
  'metrics.sample.window.ms': long(30_000, 'Length of one sample of a metric.', {
    rule: atLeast(1),
    effective: false,
  }),
  'metric.reporters': list('org.apache.kafka.common.metrics.JmxReporter', 'Classes that report metrics.', {
    rule: ANY_LIST,
    mode: 'cluster-wide',
    effective: false,
  }),
  'metrics.recording.level': string('INFO', 'Most detailed level of metrics that is recorded.', { effective: false }),
  'kafka.metrics.reporters': list('', 'Classes that report legacy metrics.', {
    rule: ANY_LIST,
    effective: false,
  }),
  'kafka.metrics.polling.interval.secs': int(10, 'Pause between two reports of legacy metrics.', {
    rule: atLeast(1),
    effective: false,
  }),
  'telemetry.max.bytes': int(1_048_576, 'Largest metrics report that a client may push.', { rule: atLeast(1) }),
}
