/** JSON as an Avro payload. Accepts the output of decode.ts, Avro's JSON encoding, and unions without wrappers. */
import { Budget } from '../budget.js'
import { floatProblem, keepsDigits, unicodeProblem } from '../exact-values.js'
import { FormatError } from '../format.js'
import { type Json, JsonNumber, type JsonObject, parseJson, textOf } from '../json-text.js'
import { decimalBytes, decimalDefaultBytes, holdsNumbers } from './decimals.js'
import { SCALAR_BYTES_MAX, SCALARS } from './scalars.js'
import { type AvroType, branchName, type Field, isNamed, isOptional, type RecordType, type UnionType } from './types.js'

/** Why a value does not suit a type. It is returned, not thrown, because a union tries its branches in turn. */
interface Mismatch {
  readonly path: string
  readonly problem: string
  /** The value is of the right kind, so reporting `problem` helps more than listing the branches of a union. */
  readonly isUnfit?: boolean
}

const NON_FINITE: readonly Json[] = ['NaN', 'Infinity', '-Infinity']

export function encodeAvro(type: AvroType, json: string): Uint8Array {
  return new Encoder().payload(type, parseJson(json, { uniqueKeys: true }))
}

class Encoder {
  readonly #budget = new Budget('The value')
  #bytes = Buffer.alloc(256)
  #at = 0
  /** The current value is part of a default in the schema. */
  #isInDefault = false

  payload(type: AvroType, value: Json): Uint8Array {
    // Confluent's serializers write a value of the schema "bytes" without its length.
    const mismatch = type.kind === 'bytes' ? this.#binary(type, value, false) : this.#value(type, value)
    if (mismatch === undefined) return this.#bytes.subarray(0, this.#at)
    throw new FormatError(`The value does not match the schema at ${mismatch.path || '/'}: ${mismatch.problem}`)
  }

  #value(type: AvroType, value: Json): Mismatch | undefined {
    this.#budget.spend()
    switch (type.kind) {
      case 'null':
        return value === null ? undefined : expected('null')
      case 'boolean':
        return typeof value === 'boolean' ? this.#append(Uint8Array.of(Number(value)), false) : expected('a boolean')
      case 'int':
        return value instanceof JsonNumber && value.fits(32) ? this.#scalar('int', value.value) : expected('an int')
      case 'long':
        return value instanceof JsonNumber && value.fits(64)
          ? this.#scalar('long', BigInt(value.text))
          : expected('a long')
      case 'float':
      case 'double':
        return this.#float(type.kind, value)
      case 'string':
        return typeof value === 'string' ? this.#string(value) : expected('a string')
      case 'bytes':
      case 'fixed':
        return this.#binary(type, value, type.kind === 'bytes')
      case 'enum': {
        const index = typeof value === 'string' ? type.indexes.get(value) : undefined
        return index === undefined ? expected(`a symbol of ${type.fullName}`) : this.#scalar('int', index)
      }
      case 'union':
        return this.#union(type, value)
      case 'record':
        return value instanceof Map ? this.#budget.nested(() => this.#record(type, value)) : expected('an object')
      case 'array':
        return Array.isArray(value) ? this.#budget.nested(() => this.#block(type.element, value)) : expected('an array')
      case 'map':
        return value instanceof Map
          ? this.#budget.nested(() => this.#block(type.element, value))
          : expected('an object')
    }
  }

  #record(type: RecordType, value: JsonObject): Mismatch | undefined {
    for (const name of value.keys()) {
      this.#budget.spend()
      if (!type.fields.has(name)) return { path: `/${name}`, problem: `${type.fullName} has no such field` }
    }
    for (const field of type.fields.values()) {
      const member = value.get(field.name)
      const mismatch = member === undefined ? this.#default(field) : this.#value(field.type, member)
      if (mismatch !== undefined) return inside(field.name, mismatch)
    }
    return undefined
  }

  #default(field: Field): Mismatch | undefined {
    if (field.default === undefined) return expected('a value, because the field has no default')
    const wasInDefault = this.#isInDefault
    this.#isInDefault = true
    const mismatch = this.#value(field.type, field.default)
    this.#isInDefault = wasInDefault
    return mismatch
  }

  #block(element: AvroType, items: Json[] | JsonObject): Mismatch | undefined {
    const count = Array.isArray(items) ? items.length : items.size
    if (count > 0) this.#scalar('int', count)
    for (const [key, item] of items.entries()) {
      const mismatch = (typeof key === 'string' ? this.#string(key) : undefined) ?? this.#value(element, item)
      if (mismatch !== undefined) return inside(key, mismatch)
    }
    return this.#scalar('int', 0)
  }

  #union(type: UnionType, value: Json): Mismatch | undefined {
    this.#budget.spend(type.branches.length / 4 + (value instanceof JsonNumber ? value.text.length / 16 : 0))
    const start = this.#at
    let deepest: Mismatch | undefined
    for (const { index, content, wrapper } of readingsOf(type, value, this.#isInDefault)) {
      this.#at = start
      this.#scalar('int', index)
      const found = this.#value(type.branches[index]!, content)
      if (found === undefined) return undefined
      const mismatch = wrapper === undefined ? found : inside(wrapper, found)
      if (mismatch.path.length > (deepest?.path.length ?? 0) || (deepest === undefined && mismatch.isUnfit))
        deepest = mismatch
    }
    return deepest ?? expected(this.#budget.text(`one of [${type.branches.map(branchName).join(', ')}]`))
  }

  #float(kind: 'float' | 'double', value: Json): Mismatch | undefined {
    if (NON_FINITE.includes(value)) return this.#scalar(kind, Number(value))
    if (!(value instanceof JsonNumber)) return expected('a number')
    this.#budget.spend(value.text.length / 32)
    // Every reader rounds a default in the same way.
    const problem = this.#isInDefault ? undefined : floatProblem(value, kind)
    return problem === undefined ? this.#scalar(kind, value.value) : unfit(problem)
  }

  #binary(type: AvroType, value: Json, withLength: boolean): Mismatch | undefined {
    const size = type.kind === 'fixed' ? type.size : undefined
    const bytes = holdsNumbers(type) ? this.#decimal(type, value) : this.#latin1(value)
    if (bytes === undefined) return expected('a string with one character from \\u0000 to \\u00ff for each byte')
    if (typeof bytes === 'string') return unfit(bytes)
    if (size !== undefined && bytes.length !== size) return unfit(`expected ${size} bytes`)
    return this.#append(bytes, withLength)
  }

  #decimal(type: AvroType, value: Json): Buffer | string {
    if (value instanceof JsonNumber) this.#budget.spend(value.text.length)
    else this.#budget.text(typeof value === 'string' ? value : (textOf(value, 'hex') ?? ''))
    const bytes = this.#isInDefault ? decimalDefaultBytes(type, value) : decimalBytes(type, value)
    this.#budget.spend(bytes.length / 8)
    return bytes
  }

  #latin1(value: Json): Buffer | undefined {
    if (typeof value !== 'string' || /[\u0100-\uffff]/.test(this.#budget.text(value))) return undefined
    return Buffer.from(value, 'latin1')
  }

  #string(text: string): Mismatch | undefined {
    const problem = unicodeProblem(this.#budget.text(text))
    return problem === undefined ? this.#append(Buffer.from(text), true) : unfit(problem)
  }

  #scalar(kind: keyof typeof SCALARS, value: number | bigint): undefined {
    this.#reserve(SCALAR_BYTES_MAX[kind])
    this.#at = SCALARS[kind].encode(value, this.#bytes, this.#at)
  }

  #append(bytes: Uint8Array, withLength: boolean): undefined {
    if (withLength) this.#scalar('int', bytes.length)
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#at)
    this.#at += bytes.length
  }

  #reserve(size: number): void {
    if (this.#at + size > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#at + size)
  }
}

/**
 * Lists the ways to read a value as a branch of a union. The form that decode.ts writes comes first, so that a decoded
 * value is encoded with the same branch again. A default in a schema has no wrapper.
 */
function readingsOf(
  type: UnionType,
  value: Json,
  isDefault: boolean,
): { index: number; content: Json; wrapper?: string }[] {
  const plain = type.branches.map((_, index) => ({ index, content: value }))
  if (value instanceof JsonNumber && !isDefault) {
    // Branches that would round the number come last, and of those the less precise one.
    const losses = type.branches.map(({ kind }) => {
      if ((kind !== 'float' && kind !== 'double') || keepsDigits(value, kind)) return 0
      return kind === 'double' ? 1 : 2
    })
    return plain.sort((a, b) => losses[a.index]! - losses[b.index]!)
  }
  if (!(value instanceof Map) || value.size !== 1) return plain
  const [wrapper, content] = [...value][0]!
  let index = type.branches.findIndex(branch => branchName(branch) === wrapper)
  if (index < 0) index = type.branches.findIndex(branch => isNamed(branch) && branch.name === wrapper)
  if (index < 0) return plain
  return isDefault || isOptional(type)
    ? [...plain, { index, content, wrapper }]
    : [{ index, content, wrapper }, ...plain]
}

function expected(what: string): Mismatch {
  return { path: '', problem: `expected ${what}` }
}

function unfit(problem: string): Mismatch {
  return { path: '', problem, isUnfit: true }
}

function inside(key: string | number, { path, problem }: Mismatch): Mismatch {
  return { path: `/${key}${path}`, problem }
}
