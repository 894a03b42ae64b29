/** Evaluates the member accesses `a.b` and `a[b]`. Objects are Maps, so a filter cannot reach a prototype. */
import { closestName } from '../../config/closest-name.js'
import { memberNamed } from '../fields.js'
import { bufferOf } from '../plain.js'
import { isMapKey, toMapKey } from './compare.js'
import { isNumeric } from './decimals.js'
import { ABSENT, described, type Operand, quoted, Unknown } from './operands.js'
import { CHARACTERS_PER_STEP, type Scope } from './scope.js'

const NAMES_SHOWN_MAX = 12
const NAMES_COMPARED_MAX = 300
const NAME_LENGTH_MAX = 64

/** Returns a member of a list or object, or undefined if there is no such member. */
export function lookUp(container: Operand, key: Operand, scope: Scope): Operand | undefined {
  if (Array.isArray(container)) {
    if (typeof key === 'bigint') return container[Number(key)]
    return isNumeric(key) ? container[Number(toMapKey(key, scope) || Number.NaN)] : undefined
  }
  // Bytes have the pseudo-fields `hex` and `text`, to match how Avro bytes are displayed: {"hex": "ff"}.
  if (container instanceof Uint8Array && (key === 'hex' || key === 'text')) {
    scope.spend(10 + container.length / CHARACTERS_PER_STEP)
    return bufferOf(container).toString(key === 'hex' ? key : 'utf8')
  }
  if (!(container instanceof Map) || !isMapKey(key)) return undefined
  const name = toMapKey(key, scope)
  const member = container.get(name)
  if (member !== undefined) return member
  scope.spend(10 + name.length)
  return memberNamed<Operand>(container, name)
}

/** Explains why `lookUp` found nothing. `owner` is the container's expression in the filter text. */
export function missingMember(owner: string, container: Operand, key: Operand): Unknown {
  if (container === null || key === null) return ABSENT
  const name = typeof key === 'string' ? quoted(key) : typeof key === 'bigint' ? Number(key) : described(key)
  if (Array.isArray(container)) {
    if (typeof key === 'bigint') return new Unknown(`${owner} has no item ${name}`)
    return new Unknown(`${owner} is a list and has no field ${name}; write ${owner}.exists(item, …)`)
  }
  if (!(container instanceof Map)) return new Unknown(`${owner} is ${described(container)} and has no field ${name}`)
  const problem = owner === 'headers' ? `there is no header ${name}` : `${owner} has no field ${name}`
  return new Unknown(problem, container.size === 0 ? undefined : () => suggestName(key, container.keys()))
}

/** Returns the end of a message about a wrong name: the most similar one of `known`, or else the first few. */
export function suggestName(wrong: Operand, known: Iterable<string>): string {
  const names = firstNames(known)
  const closest = typeof wrong === 'string' ? findSimilarName(wrong, names) : null
  if (closest !== null) return `; did you mean ${JSON.stringify(closest)}?`
  return `, only ${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${names.length > NAMES_SHOWN_MAX ? ', …' : ''}`
}

export function findSimilarName(wrong: string, known: Iterable<string>): string | null {
  const names = firstNames(known)
  // Very short names all resemble each other, so only another case counts for them.
  if (wrong.length <= 2) return names.find(name => name.toLowerCase() === wrong.toLowerCase()) ?? null
  return closestName(wrong.slice(0, NAME_LENGTH_MAX), names)
}

function firstNames(known: Iterable<string>): string[] {
  const names: string[] = []
  for (const name of known) if (names.push(name.slice(0, NAME_LENGTH_MAX)) === NAMES_COMPARED_MAX) break
  return names
}
