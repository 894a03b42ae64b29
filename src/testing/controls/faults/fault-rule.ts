import { ErrorCode } from '#protocol/errors.js'
import { parseDuration } from '../../../runtime/duration.js'
import type { Millis } from '../../../runtime/ports.js'
import { CLIENT_APIS, OPENING_APIS } from '../../../services/trace/client-apis.js'
import type { RequestFilter } from '../../../services/trace/client-request.js'
import { canFilter } from '../../../services/trace/layouts.js'
import { checkOptions, FILTER_OPTIONS, parseRequestFilter, shown, unknownName } from './request-filter.js'

const SWITCHES = ['disconnect', 'noResponse', 'loseResponse'] as const
const OPTIONS = [...FILTER_OPTIONS, 'partition', 'error', ...SWITCHES, 'delay', 'skip', 'times', 'probability', 'seed']

export type Effect = 'error' | 'delay' | (typeof SWITCHES)[number]

/** The checked options of a fault. */
export interface FaultRule extends RequestFilter {
  readonly partition: number | undefined
  readonly effect: Effect
  /** The error code to respond with; NONE unless the effect is 'error'. */
  readonly code: number
  readonly delayMs: Millis
  readonly skip: number
  readonly times: number
  readonly probability: number
  readonly seed: number
}

/** Validates the options of a fault. Throws TypeError or RangeError if they are invalid or could never match. */
export function parseFaultRule(given: unknown, nodeIds: ReadonlySet<number>): FaultRule {
  const options = checkOptions('fault', given, OPTIONS)
  const number = (name: string, expected: string, isValid: (value: number) => boolean): number | undefined => {
    const value = options[name]
    if (value === undefined || (typeof value === 'number' && isValid(value))) return value
    throw new RangeError(`fault: ${name} must be ${expected}, not ${shown(value)}`)
  }
  const filter = {
    ...parseRequestFilter('fault', options, nodeIds),
    partition: number('partition', 'an integer from 0', value => Number.isInteger(value) && value >= 0),
  }
  return {
    ...filter,
    apis: apisFor(filter),
    effect: effectOf(options),
    code: options.error === undefined ? ErrorCode.NONE : codeOf(options.error),
    delayMs: options.delay === undefined ? 0 : parseDuration(options.delay, 'fault: delay'),
    skip: number('skip', 'an integer from 0', value => Number.isInteger(value) && value >= 0) ?? 0,
    times: number('times', 'an integer from 1', value => value >= 1 && Math.floor(value) === value) ?? Infinity,
    probability: number('probability', 'a number from 0 to 1', value => value >= 0 && value <= 1) ?? 1,
    seed: number('seed', 'an integer', Number.isSafeInteger) ?? 0,
  }
}

/** Returns the APIs that a fault applies to: those that the user named, or else all that its filters can match. */
function apisFor(filter: RequestFilter & Pick<FaultRule, 'partition'>): ReadonlySet<string> {
  const used = (['topic', 'partition', 'group'] as const).filter(name => filter[name] !== undefined)
  const lacking = (api: string) => used.find(name => !canFilter(CLIENT_APIS.get(api)!, name))
  for (const api of filter.apis ?? []) {
    const name = lacking(api)
    if (name === undefined) continue
    throw new RangeError(`fault: ${api} requests name no ${name}: remove this filter, or use clientId`)
  }
  return filter.apis ?? new Set([...CLIENT_APIS.keys()].filter(api => !OPENING_APIS.has(api) && !lacking(api)))
}

function effectOf(options: Record<string, unknown>): Effect {
  const effects: Effect[] = options.error === undefined ? [] : ['error']
  for (const name of SWITCHES) {
    const value = options[name]
    if (value === true) effects.push(name)
    else if (value !== undefined && value !== false) {
      throw new TypeError(`fault: ${name} must be true or false, not ${shown(value)}`)
    }
  }
  if (effects.length > 1) throw new TypeError(`fault: ${effects.join(' and ')} exclude each other: set one of them`)
  if (effects.length === 0 && options.delay === undefined) {
    throw new TypeError('fault: it has no effect: set error, delay, disconnect, noResponse or loseResponse')
  }
  return effects[0] ?? 'delay'
}

function codeOf(error: unknown): number {
  const errors = new Map(Object.entries(ErrorCode).filter(([, code]) => code !== ErrorCode.NONE))
  for (const [name, code] of errors) if (error === name || error === code) return code
  const advice = `use the name or code of an error of the Kafka protocol, such as 'NOT_LEADER_OR_FOLLOWER'`
  // kafkajs and librdkafka still use the earlier name of this error.
  if (error === 'NOT_LEADER_FOR_PARTITION') return ErrorCode.NOT_LEADER_OR_FOLLOWER
  throw unknownName('fault: unknown error', error, errors.keys(), advice)
}
