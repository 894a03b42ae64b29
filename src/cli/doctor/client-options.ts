/** Options in the file of a client that conflict with each other or with a broker. */
import type { ConfigMap } from '../../config/layers.js'
import type { Finding } from './finding.js'

const CONSUMER_GROUP_HEARTBEAT = 68

/** The client's option, the side on which it is wrong, the broker's limit, and the effect. */
const LIMITS = [
  ['session.timeout.ms', 'below', 'group.min.session.timeout.ms', 'error', 'Consumers cannot join groups'],
  ['session.timeout.ms', 'above', 'group.max.session.timeout.ms', 'error', 'Consumers cannot join groups'],
  ['transaction.timeout.ms', 'above', 'transaction.max.timeout.ms', 'error', 'Transactions cannot start'],
  ['max.request.size', 'above', 'message.max.bytes', 'warning', 'Topics without their own limit reject large records'],
] as const

/** `apiKeys`: the APIs that the broker serves. Options that are missing on either side are not compared. */
export function* clientOptionFindings(
  client: ConfigMap,
  broker: ConfigMap,
  apiKeys: readonly number[],
): Generator<Finding> {
  const textOf = (name: string) => client.get(name)?.trim().toLowerCase()
  for (const [name, side, limitName, severity, effect] of LIMITS) {
    const [value, limit] = [Number(client.get(name)), Number(broker.get(limitName))]
    if (!(side === 'below' ? value < limit : value > limit)) continue
    const problem = `${effect}: ${name}=${value} is ${side} the broker's ${limitName}=${limit}.`
    yield {
      ...conflict(problem, name, limit),
      severity,
      fix: `Change ${limitName} on the brokers, or set in the client:`,
    }
  }
  const session = Number(client.get('session.timeout.ms'))
  if (Number(client.get('heartbeat.interval.ms')) >= session) {
    const problem = 'Sessions of consumers expire: heartbeat.interval.ms is not below session.timeout.ms.'
    yield conflict(problem, 'heartbeat.interval.ms', Math.floor(session / 3))
  }
  const isIdempotent = textOf('enable.idempotence') === 'true' || client.has('transactional.id')
  if (isIdempotent && ['0', '1'].includes(textOf('acks') ?? '')) {
    yield conflict(`Idempotent and transactional producers do not start with acks=${textOf('acks')}.`, 'acks', 'all')
  }
  if (textOf('group.protocol') === 'consumer' && !apiKeys.includes(CONSUMER_GROUP_HEARTBEAT)) {
    yield conflict('The broker does not support group.protocol=consumer (KIP-848).', 'group.protocol', 'classic')
  }
}

function conflict(problem: string, name: string, value: string | number): Finding {
  return {
    id: 'client-options',
    severity: 'error',
    problem,
    fix: 'Set in the client:',
    settings: { [name]: String(value) },
  }
}
