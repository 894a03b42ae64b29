import { randomInt } from 'node:crypto'
import { resolve } from 'node:path'
import { murmur2 } from '../../base/hashes.js'
import { sortedBy, unique } from '../../base/lists.js'
import { Place, suggestion } from '../../base/place.js'
import { parseDuration } from '../../runtime/duration.js'
import type { Millis } from '../../runtime/ports.js'
import { parseTopicName } from '../../tools/apply/file/topic-input.js'
import type { CheckAllowance, CheckOptions, CheckScenario } from './check-types.js'
import { type Dependency, parseDependency } from './dependency-address.js'

export const SCENARIO_NAMES: readonly CheckScenario[] = [
  'commit-crash',
  'work-crash',
  'slow-work',
  'work-error',
  'rebalance',
  'sigterm',
  'broker-restart',
  'lost-response',
]
/** The scenarios that need a dependency or an output topic. */
export const SINK_SCENARIOS: readonly CheckScenario[] = ['slow-work', 'work-error']
/** This many scenarios at the start of `SCENARIO_NAMES` keep their order. */
const ORDERED = 4
const ALLOWANCES: readonly CheckAllowance[] = ['start-at-end', 'out-of-order', 'weak-acks', 'overlap']
const FIELDS = [
  ...['doneCommand', 'dependencies', 'outage', 'filter', 'allow'],
  ...['command', 'topic', 'group', 'done', 'output', 'finished', 'records', 'keys', 'partitions', 'scenarios'],
  ...['seed', 'exactlyOnce', 'timeout', 'grace', 'deadLetters', 'env', 'cwd', 'onProgress', 'signal'],
]
const PARTITIONS_MAX = 100

/** The validated options of a check. */
export interface CheckPlan extends CheckOptions {
  /** The scenarios in the order in which they run. */
  readonly scenarios: readonly CheckScenario[]
  /** True if the user has chosen the scenarios. */
  readonly isSelection: boolean
  /** Whether a record without a result may be filtered. A `done` file lists the filtered records too. */
  readonly mayFilter: boolean
  readonly allow: readonly CheckAllowance[]
  readonly relayed: readonly Dependency[]
  readonly seed: number
  readonly timeoutMs: Millis
  readonly graceMs: Millis
  readonly outageMs: Millis
}

/** Validates the options of a check, and fills in the defaults. Throws TypeError if an option is invalid. */
export function planOf(options: CheckOptions): CheckPlan {
  const place = new Place(['check'])
  place.fields(options, FIELDS)
  const { command, topic, done, output, finished, records, keys, cwd } = options
  const words = place.at('command').list(command)
  if (!words[0] || words.some(word => typeof word !== 'string')) {
    throw place.at('command').error("expected a program and its arguments, such as ['node', 'consumer.js']")
  }
  parseTopicName(topic, place.at('topic'))
  place.at('group').text(options.group)
  place.at('keys').integer(keys, 1)
  place.at('partitions').integer(options.partitions, 1, PARTITIONS_MAX)
  place.at('exactlyOnce').flag(options.exactlyOnce)
  place.at('filter').flag(options.filter)
  place.at('env').entries(options.env ?? {}, "{ LOG_LEVEL: 'info' }")
  for (const name of ['done', 'doneCommand', 'cwd'] as const)
    if (options[name] !== undefined) place.at(name).text(options[name])
  for (const name of ['finished', 'onProgress'] as const) {
    if (typeof (options[name] ?? planOf) !== 'function') throw place.at(name).error('expected a function')
  }

  if ([done, options.doneCommand, output, finished].filter(source => source !== undefined).length !== 1) {
    throw place.error('set exactly one of done, output and finished, or doneCommand, to say when a record is finished')
  }
  if (options.filter === true && done !== undefined) {
    throw place.at('filter').error('does not apply to a done file, which must list the filtered records too')
  }
  const allow = place.at('allow').list(options.allow ?? []) as CheckAllowance[]
  const deadLetters = place.at('deadLetters').list(options.deadLetters ?? [])
  for (const [name, others] of Object.entries({ output: output === undefined ? [] : [output], deadLetters })) {
    if (!others.some(other => parseTopicName(other, place.at(name)) === topic)) continue
    throw place.at(name).error('expected another topic than the one that the consumer reads')
  }
  const readsBack = [output ?? [], deadLetters].flat().map(name => `reads-back:${name}`)
  for (const name of allow) expectOneOf([...ALLOWANCES, ...readsBack], name, place.at('allow'))
  if (records !== undefined && keys !== undefined) throw place.at('keys').error('applies only to generated records')
  if (records !== undefined && typeof records !== 'function' && place.at('records').list(records).length === 0) {
    throw place.at('records').error('expected at least one record')
  }

  const names = place.at('dependencies')
  const variables = { ...process.env, ...options.env }
  const relayed = unique(names.list(options.dependencies ?? [])).map(name =>
    parseDependency(names.text(name), variables, names),
  )
  if (options.outage !== undefined && relayed.length === 0) throw place.at('outage').error('needs a dependency')
  const hasSink = relayed.length > 0 || output !== undefined

  const seed = place.at('seed').integer(options.seed, 0) ?? randomInt(1_000_000)
  return {
    ...options,
    done: done && resolve(cwd ?? '.', done),
    seed,
    scenarios: orderOf(options.scenarios, seed, hasSink, place.at('scenarios')),
    isSelection: options.scenarios !== undefined,
    mayFilter: done === undefined && options.filter !== false,
    allow,
    relayed,
    timeoutMs: parseDuration(options.timeout ?? '40s', 'timeout'),
    outageMs: parseDuration(options.outage ?? '8s', 'outage'),
    graceMs: parseDuration(options.grace ?? '3s', 'grace'),
  }
}

/** Returns a pseudo-random number from 0 to 1. The same `seed` and `decision` always give the same number. */
export function chance(seed: number, decision: string): number {
  return (murmur2(Buffer.from(`${seed} ${decision}`)) >>> 0) / 2 ** 32
}

/**
 * Validates the scenario names, and shuffles them by the seed. Four scenarios have a fixed place. 'commit-crash' runs
 * first, because it finds most losses. 'work-crash' runs second, because it restarts the consumer many times, and a
 * restart is quick only while the consumer has few records to process again. 'slow-work' comes before 'work-error',
 * so that an early commit is not taken for a swallowed error.
 */
function orderOf(given: unknown, seed: number, hasSink: boolean, place: Place): CheckScenario[] {
  const usual = SCENARIO_NAMES.filter(name => name !== 'sigterm' || process.platform !== 'win32')
  const applies = (name: CheckScenario) => hasSink || !SINK_SCENARIOS.includes(name)
  const names = unique(place.list(given ?? usual.filter(applies))) as CheckScenario[]
  if (names.length === 0) throw place.error('expected at least one scenario')
  for (const name of names) {
    if (!applies(name)) throw place.error(`${name} needs a dependency or an output topic`)
    expectOneOf(usual, name, place)
  }
  return sortedBy(names, name => (usual.indexOf(name) < ORDERED ? usual.indexOf(name) - ORDERED : chance(seed, name)))
}

function expectOneOf(names: readonly string[], name: string, place: Place): void {
  if (!names.includes(name)) throw place.error(`allowed are ${names.join(', ')}${suggestion(String(name), names)}`)
}
