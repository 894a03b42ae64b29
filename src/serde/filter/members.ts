/** Evaluates the member accesses `a.b` and `a[b]`. Objects are Maps, so a filter cannot reach a prototype. */
import { closestName } from '../../config/closest-name.js'
import { memberNamed } from '../fields.js'
import { bufferOf } from '../plain.js'
import { toMapKey } from './compare.js'
import { ABSENT, described, type Operand, quoted, Unknown } from './operands.js'
import { CHARACTERS_PER_STEP, type Scope } from './scope.js'

const NAMES_SHOWN_MAX = 12
const NAMES_COMPARED_MAX = 200
const NAME_LENGTH_MAX = 64

/** Returns a member of a list or object, or undefined if there is no such member. */
export function lookUp(container: Operand, key: Operand, scope: Scope): Operand | undefined {
  if (Array.isArray(container)) return typeof key === 'bigint' ? container[Number(key)] : undefined
  // Bytes have the pseudo-fields `hex` and `text`, to match how Avro bytes are displayed: {"hex": "ff"}.
  if (container instanceof Uint8Array && (key === 'hex' || key === 'text')) {
    scope.spend(10 + container.length / CHARACTERS_PER_STEP)
    return bufferOf(container).toString(key === 'hex' ? key : 'utf8')
  }
  if (!(container instanceof Map) || (typeof key !== 'string' && typeof key !== 'bigint')) return undefined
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
  return new Unknown(problem, container.size === 0 ? undefined : () => hintFor(key, container))
}

function hintFor(key: Operand, container: Map<string, Operand>): string {
  const names: string[] = []
  for (const name of container.keys()) if (names.push(name.slice(0, NAME_LENGTH_MAX)) === NAMES_COMPARED_MAX) break
  // Suggest nothing for very short names, because they all resemble each other.
  const closest = typeof key === 'string' && key.length > 2 ? closestName(key.slice(0, NAME_LENGTH_MAX), names) : null
  if (closest !== null) return `; did you mean ${quoted(closest)}?`
  return `, only ${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${names.length > NAMES_SHOWN_MAX ? ', …' : ''}`
}
