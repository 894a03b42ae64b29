/** Validates the local retention and copy lag options of topics and brokers, with Kafka's rules. */
import type { LogTiering } from '#storage/log/tiering/tiering-types.js'
import { retentionMsOf } from '../durations.js'
import { longText } from '../option.js'
import type { BrokerValues, TopicValues } from '../options.js'
import { type Problem, problem } from '../problem.js'
import { invalidValue } from '../values.js'

type Unit = 'ms' | 'bytes'

/** The retention and copy lag options, either by time or by size. A `local` of -2 means "the same as `total`". */
interface Limits {
  readonly unit: Unit
  /** The prefix of the option names: 'log.' for broker options, and empty for topic options. */
  readonly prefix: '' | 'log.'
  readonly total: number
  readonly local: number
  readonly lag: number
}

function topicLimits(values: TopicValues, unit: Unit): Limits {
  const [total, local] = [values[`retention.${unit}`], values[`local.retention.${unit}`]]
  return { unit, prefix: '', total, local, lag: values[`remote.copy.lag.${unit}`] }
}

function brokerLimits(values: BrokerValues, unit: Unit): Limits {
  const total = unit === 'ms' ? retentionMsOf(values) : values['log.retention.bytes']
  const [local, lag] = [values[`log.local.retention.${unit}`], values[`log.remote.copy.lag.${unit}`]]
  return { unit, prefix: 'log.', total, local, lag }
}

function effectiveLocal({ total, local }: Limits): number {
  return Math.max(-1, local === -2 ? total : local)
}

export function logTieringOf(values: TopicValues): LogTiering {
  const [ms, bytes] = [topicLimits(values, 'ms'), topicLimits(values, 'bytes')]
  const lagOf = (limits: Limits): number => (limits.lag === -1 ? effectiveLocal(limits) : limits.lag)
  return Object.freeze({
    localRetentionMs: effectiveLocal(ms),
    localRetentionBytes: effectiveLocal(bytes),
    copyLagMs: lagOf(ms),
    copyLagBytes: lagOf(bytes),
    isCopyDisabled: values['remote.log.copy.disable'],
  })
}

/** Validates the options of a tiered topic. Returns Kafka's error message, or null if they are valid. */
export function tieredTopicProblem(values: TopicValues): string | null {
  if (values['cleanup.policy'].some(policy => policy !== 'delete')) {
    return 'Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.'
  }
  const both = [topicLimits(values, 'bytes'), topicLimits(values, 'ms')]
  const disabled = values['remote.log.copy.disable'] ? both.map(readOnlyProblem) : []
  return firstOf([...both.map(localProblem), ...both.map(lagProblem), ...disabled])
}

/** Validates a dynamic change to the broker's retention and copy lag options. Returns Kafka's error, or null. */
export function retentionChangeProblem(before: BrokerValues, after: BrokerValues): string | null {
  const [old, both] = [before, after].map(values => [brokerLimits(values, 'ms'), brokerLimits(values, 'bytes')])
  const isSame = ({ total, local, lag }: Limits, at: number): boolean =>
    total === old![at]!.total && local === old![at]!.local && lag === old![at]!.lag
  return both!.every(isSame) ? null : firstOf([...both!.map(localProblem), ...both!.map(lagProblem)])
}

/** Checks at startup that the broker's local retention does not exceed its total retention. */
export function brokerRetentionProblem(values: BrokerValues): Problem | null {
  for (const limits of [brokerLimits(values, 'bytes'), brokerLimits(values, 'ms')]) {
    const message = localProblem(limits)
    if (message !== null) return problem(`log.local.retention.${limits.unit}`, longText(limits.local), message)
  }
  return null
}

function firstOf(problems: readonly (string | null)[]): string | null {
  return problems.find(message => message !== null) ?? null
}

function localProblem({ unit, prefix, total, local }: Limits): string | null {
  if (total <= -1 || local === -2 || (local !== -1 && local <= total)) return null
  const name = `${prefix}retention.${unit}`
  const reason =
    local === -1
      ? `Value must not be -1 as ${name} value is set as ${longText(total)}.`
      : `Value must not be more than ${name} property value: ${longText(total)}`
  return invalidValue(`${prefix}local.retention.${unit}`, longText(local), reason)
}

/** Refuses a copy lag above the local retention, because a segment must be copied before it is deleted locally. */
function lagProblem(limits: Limits): string | null {
  const { unit, prefix, lag } = limits
  const local = effectiveLocal(limits)
  if (lag <= 0 || local < 0 || lag <= local) return null
  const reason = `Value must not exceed ${prefix}local.retention.${unit} (effective value: ${longText(local)})`
  return invalidValue(`${prefix}remote.copy.lag.${unit}`, longText(lag), reason)
}

function readOnlyProblem({ unit, total, local }: Limits): string | null {
  if (local === -2 || local === total) return null
  return (
    `When \`remote.log.copy.disable\` is set to true, the \`local.retention.${unit}\` and \`retention.${unit}\` ` +
    'must be set to the identical value because there will be no more logs copied to the remote storage.'
  )
}
