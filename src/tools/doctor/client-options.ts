/** Finds client options that conflict with each other or with a broker's settings. */

import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import type { ConfigMap } from '../../config/layers.js'
import { commaSeparated } from '../../config/values.js'
import { type Finding, newError } from './finding.js'

const PROTOCOLS = 'group.coordinator.rebalance.protocols'
const PROTOCOL_FEATURES = new Map([
  ['consumer', 'group.version'],
  ['streams', 'streams.version'],
])

/** Each row has a client option, the direction of the violation, the broker's limit, a severity and the effect. */
const LIMITS = [
  ['session.timeout.ms', 'below', 'group.min.session.timeout.ms', 'error', 'Consumers cannot join groups'],
  ['session.timeout.ms', 'above', 'group.max.session.timeout.ms', 'error', 'Consumers cannot join groups'],
  ['transaction.timeout.ms', 'above', 'transaction.max.timeout.ms', 'error', 'Transactions cannot start'],
  ['max.request.size', 'above', 'message.max.bytes', 'warning', 'Topics without their own limit reject large records'],
] as const

/** Checks the client's options against each other, a broker's limits and the cluster's enabled `features`. */
export function* clientOptionFindings(
  client: ConfigMap,
  broker: ConfigMap,
  features: readonly string[],
): Generator<Finding> {
  const clientValue = (name: string) => client.get(name)?.trim().toLowerCase()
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
  const isIdempotent = clientValue('enable.idempotence') === 'true' || client.has('transactional.id')
  if (isIdempotent && ['0', '1'].includes(clientValue('acks') ?? '')) {
    yield conflict(
      `Idempotent and transactional producers do not start with acks=${clientValue('acks')}.`,
      'acks',
      'all',
    )
  }
  if (Number(client.get('max.request.size')) < BATCH_HEADER_BYTES)
    yield conflict('Producers cannot send any record: max.request.size is too small.', 'max.request.size', 1_048_576)
  const [assignor, offered] = [client.get('group.remote.assignor')?.trim(), broker.get('group.consumer.assignors')]
  // The name of a class does not tell the name of its assignor.
  const names = offered?.includes('.') ? [] : commaSeparated(offered)
  if (assignor && names.length > 0 && !names.includes(assignor) && clientValue('group.protocol') === 'consumer')
    yield conflict(
      `Consumers cannot join groups: brokers have no assignor '${assignor}'.`,
      'group.remote.assignor',
      names[0]!,
    )
  const protocol = clientValue('group.protocol') ?? ''
  const feature = PROTOCOL_FEATURES.get(protocol)
  const enabled = broker.get(PROTOCOLS)?.toLowerCase()
  if (feature !== undefined && !features.includes(feature)) {
    const problem = `group.protocol=${protocol} needs ${feature} 1, which the cluster lacks (see 'ottla features').`
    yield conflict(problem, 'group.protocol', 'classic')
  } else if (feature !== undefined && enabled !== undefined && !commaSeparated(enabled).includes(protocol)) {
    yield conflict(`group.protocol=${protocol} is not in the broker's ${PROTOCOLS}.`, 'group.protocol', 'classic')
  }
}

function conflict(problem: string, name: string, value: string | number): Finding {
  return newError('client-options', {
    problem,
    fix: 'Set in the client:',
    settings: { [name]: String(value) },
  })
}
