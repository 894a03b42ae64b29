import { closestName } from '../config/closest-name.js'
import { brokerOptionOf } from '../config/options.js'

const TYPE = 'OttlaWarning'
const WARNED_MAX = 1000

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

/** Warns about each key of `given` that is not in `known`, and suggests the closest name. */
export function warnOfUnknownArguments(
  functionName: string,
  given: object,
  known: Readonly<Record<string, true>>,
): void {
  for (const name of Object.keys(given)) {
    if (name in known) continue
    const closest = closestName(name, Object.keys(known))
    const isOption = brokerOptionOf(name) !== null
    const meant = isOption ? `options: { '${name}': … }` : closest
    warn(
      `${functionName}: argument ${name} is not known and is ignored${meant === null ? '' : `; did you mean ${meant}?`}`,
    )
  }
}
