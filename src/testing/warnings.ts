import { closestName } from '../config/closest-name.js'
import { brokerOptionOf } from '../config/options.js'
import { expectNoSecurityArgument } from './security-arguments.js'

const TYPE = 'OttlaWarning'
const WARNED_MAX = 1000
/** Without these arguments, data is deleted when the broker closes. */
const KEEPING_ARGUMENTS = ['dataDirectory', 'tieredStorage']
/** Matches other names for `dataDirectory`, such as dataPath, logDirs and log.dirs. */
const DATA_LOCATION =
  /^(kafka|data|log|storage|state)?[._-]?(dirs?|director(y|ies)|folder)$|^(data|storage)[._-]?path$|^persist/i

/** The keys of the warnings printed so far. They are global, because a test file may start many brokers. */
const warned = new Set<string>()

/** Emits a process warning, and makes sure that it appears on standard error. Each `key` is reported only once. */
export function warn(text: string, key = text): void {
  if (warned.has(key)) return
  if (warned.size === WARNED_MAX) warned.clear()
  warned.add(key)
  process.emitWarning(text, TYPE)
  if (isHiddenByAccident()) process.stderr.write(`${TYPE}: ${text}\n`)
}

/**
 * Returns whether Node.js hides all warnings, although the user has not asked to hide Ottla's. People pass
 * `--no-warnings` to silence other packages, such as kafkajs. They still need to know if an option of their test has no
 * effect.
 */
function isHiddenByAccident(): boolean {
  const { NODE_NO_WARNINGS, NODE_OPTIONS = '' } = process.env
  const flags = `${NODE_OPTIONS} ${process.execArgv.join(' ')}`
  return (NODE_NO_WARNINGS === '1' || flags.includes('--no-warnings')) && !flags.includes(TYPE)
}

/**
 * Warns about each key of `given` that is not in `known`, and suggests the closest name. Throws TypeError if the key
 * resembles an argument that keeps data or protects it, because a warning would do neither.
 */
export function warnOfUnknownArguments(
  functionName: string,
  given: object,
  known: Readonly<Record<string, true>>,
): void {
  const names = Object.keys(known)
  const values: Record<string, unknown> = { ...given }
  for (const name of Object.keys(given)) {
    if (name in known) continue
    if ('options' in known) expectNoSecurityArgument(functionName, name, values)
    const closest = DATA_LOCATION.test(name) && 'dataDirectory' in known ? 'dataDirectory' : closestName(name, names)
    if (closest !== null && KEEPING_ARGUMENTS.includes(closest) && values[name] && values[closest] === undefined) {
      throw new TypeError(
        `${functionName}: argument ${name} is not known, so no data would be kept; did you mean ${closest}?`,
      )
    }
    const isOption = brokerOptionOf(name) !== null
    const meant = isOption ? `options: { '${name}': … }` : closest
    warn(
      `${functionName}: argument ${name} is not known and is ignored${meant === null ? '' : `; did you mean ${meant}?`}`,
    )
  }
}
