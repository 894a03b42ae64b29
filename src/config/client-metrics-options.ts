import { ANY_LIST, int, list } from './option.js'

export const clientMetricsOptions = {
  metrics: list('', 'Prefixes of the client metrics to collect; * means all.', { rule: ANY_LIST }),
  'interval.ms': int(300_000, 'Pause between two pushes of a client.'),
  match: list('', 'Clients that push, as name=pattern; empty means all.', { rule: ANY_LIST }),
}
