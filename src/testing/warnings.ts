import { closestName } from '../config/closest-name.js'
import { brokerOptionOf } from '../config/options.js'

/** The warnings printed so far. Each is printed once, although a test file may start many brokers. */
const warned = new Set<string>()

/** Emits a process warning, which Node.js prints on standard error. The same text is printed only once. */
export function warn(text: string): void {
  if (warned.has(text)) return
  warned.add(text)
  process.emitWarning(text, 'OttlaWarning')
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
