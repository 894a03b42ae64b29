/**
 * Decodes an Avro payload. The result is structured like Avro's JSON encoding, but optional values are not wrapped as
 * in `{"string": "a"}`. A value that is invalid for its logical type is shown as the underlying type.
 */

import { Budget } from '../budget.js'
import { shortestFloat } from '../java-numbers.js'
import { readDecimal } from '../readable/decimals.js'
import type { ValueOutput } from '../readable/outputs.js'
import { durationText, type TimeType } from '../readable/times.js'
import { formatUuid, UUID } from '../values.js'
import { readBigDecimal } from './decimals.js'
import type { AvroLayout, AvroMember } from './layout.js'
import type { EnumType } from './types.js'
import { WireReader } from './wire.js'

/** The fields of the top-level record that are to be decoded. */
export interface FieldSubset {
  readonly members: readonly AvroMember[]
  /** For each field of the record, whether it is one of `members`. */
  readonly isSelected: readonly boolean[]
}

/**
 * Selects the top-level fields to decode. Returns undefined if the whole value must be decoded. That includes the case
 * of an unknown name, so that the filter's error message can list the fields that do exist.
 */
export function selectFields(
  { kind, logical, members }: AvroLayout,
  names: ReadonlySet<string>,
): FieldSubset | undefined {
  if (kind !== 'record' || logical !== undefined) return undefined
  const selected = members.filter(({ name }) => names.has(name))
  if (selected.length < names.size) return undefined
  return { members: selected, isSelected: members.map(({ name }) => names.has(name)) }
}

/** Decodes a payload. Fields outside of `selection` are only validated, which is several times as fast. */
export function decodeAvro<T>(
  layout: AvroLayout,
  payload: Uint8Array,
  output: ValueOutput<T>,
  selection?: FieldSubset,
): T {
  return new AvroDecoder(payload, output).payload(layout, selection)
}

class AvroDecoder<T> {
  readonly #wire: WireReader
  readonly #output: ValueOutput<T>
  readonly #budget = new Budget('The payload')

  constructor(payload: Uint8Array, output: ValueOutput<T>) {
    this.#wire = new WireReader(payload)
    this.#output = output
  }

  payload(layout: AvroLayout, selection: FieldSubset | undefined): T {
    const wire = this.#wire
    let result: T
    if (selection !== undefined) result = this.#selected(layout, selection)
    // Confluent's serializers write a value of the schema "bytes" without its length.
    else result = layout.kind === 'bytes' ? this.#binary(layout, wire.bytes.length) : this.#value(layout)
    return wire.at === wire.bytes.length ? result : wire.fail('more bytes follow the value')
  }

  #selected({ members }: AvroLayout, { isSelected, members: selected }: FieldSubset): T {
    const values = new Array<T>(selected.length)
    for (let index = 0, count = 0; index < members.length; index++) {
      if (isSelected[index]) values[count++] = this.#value(members[index]!.layout)
      else this.#skip(members[index]!.layout)
    }
    return this.#output.record(selected, values)
  }

  /** Skips a value. It rejects the same invalid bytes as `#value`. */
  #skip(layout: AvroLayout): unknown {
    const wire = this.#wire
    this.#budget.spend()
    switch (layout.kind) {
      case 'string':
      case 'bytes':
      case 'fixed':
        return wire.skip(layout.size ?? wire.int())
      case 'long':
        return wire.skipLong()
      case 'int':
        return wire.int()
      case 'float':
      case 'double':
        return wire.skip(layout.kind === 'float' ? 4 : 8)
      case 'null':
        return undefined
      case 'boolean':
        return wire.boolean()
      case 'enum':
        return this.#symbol(layout.type as EnumType)
      case 'union':
        return this.#skip(this.#branch(layout).layout)
      default:
        return this.#budget.nested(() => this.#skipMembers(layout))
    }
  }

  #skipMembers({ kind, members }: AvroLayout): void {
    if (kind === 'record') {
      for (const { layout } of members) this.#skip(layout)
      return
    }
    for (let left = this.#blockCount(); left > 0; left = left - 1 || this.#blockCount()) {
      if (kind === 'map') this.#wire.skip(this.#wire.int())
      this.#skip(members[0]!.layout)
    }
  }

  #symbol({ symbols, fullName }: EnumType): string {
    return symbols[this.#wire.int()] ?? this.#wire.fail(`${fullName} has no such symbol`)
  }

  #branch({ members }: AvroLayout): AvroMember {
    return members[this.#wire.int()] ?? this.#wire.fail('the union has no such branch')
  }

  /** Reads the item count of an array's or map's next block. A count of 0 marks the end. */
  #blockCount(): number {
    const count = this.#wire.int()
    // A negative count is followed by the block's size in bytes. Skip it.
    if (count < 0) this.#wire.int()
    this.#budget.expect(Math.abs(count))
    return Math.abs(count)
  }

  #value(layout: AvroLayout): T {
    const wire = this.#wire
    const output = this.#output
    this.#budget.spend()
    switch (layout.kind) {
      case 'string':
        return this.#string(layout)
      case 'int':
      case 'long': {
        const count = layout.kind === 'int' ? wire.int() : wire.long()
        return layout.logical === undefined ? output.integer(count) : output.time(layout.logical as TimeType, count)
      }
      case 'union':
        return this.#union(layout)
      case 'null':
        return output.constant(null)
      case 'boolean':
        return output.constant(wire.boolean())
      case 'float':
        return output.float(shortestFloat(wire.float()))
      case 'double':
        return output.float(wire.double())
      case 'bytes':
      case 'fixed':
        return this.#binary(layout, layout.size ?? wire.int())
      case 'enum':
        return output.word(this.#budget.text(this.#symbol(layout.type as EnumType)))
      default:
        return this.#container(layout)
    }
  }

  /** This is a method of its own, because a closure would make each call of `#value` allocate its variables. */
  #container(layout: AvroLayout): T {
    return this.#budget.nested(() => (layout.kind === 'record' ? this.#record(layout) : this.#collection(layout)))
  }

  #union(union: AvroLayout): T {
    const branch = this.#branch(union)
    if (union.isOptional || branch.layout.kind === 'null') return this.#value(branch.layout)
    this.#budget.text(branch.key)
    return this.#output.record([branch], [this.#budget.nested(() => this.#value(branch.layout))])
  }

  #record({ members, logical }: AvroLayout): T {
    const wire = this.#wire
    if (logical !== undefined) {
      const start = wire.at
      const scale = wire.int()
      const decimal = readDecimal(wire, wire.skip(wire.int()), scale)
      this.#budget.spend((wire.at - start) / 8)
      if (decimal !== undefined) return this.#output.decimal(decimal)
      wire.at = start
    }
    const values = new Array<T>(members.length)
    for (let index = 0; index < members.length; index++) {
      const { key, layout } = members[index]!
      this.#budget.text(key)
      values[index] = this.#value(layout)
    }
    return this.#output.record(members, values)
  }

  #collection({ kind, members }: AvroLayout): T {
    const wire = this.#wire
    const element = members[0]!.layout
    const items: T[] = []
    // If a map repeats a key, its last value counts, as in Avro's own readers.
    const entries = kind === 'map' ? new Map<string, T>() : undefined
    for (let left = this.#blockCount(); left > 0; left = left - 1 || this.#blockCount()) {
      if (entries === undefined) items.push(this.#value(element))
      else entries.set(this.#budget.text(wire.string().toString()), this.#value(element))
    }
    return entries === undefined ? this.#output.array(items) : this.#output.map(entries)
  }

  #string({ logical }: AvroLayout): T {
    const text = this.#wire.string()
    if (typeof text !== 'string') return this.#bytes(text, false)
    this.#budget.text(text)
    if (logical === undefined) return this.#output.string(text)
    return UUID.test(text) ? this.#output.word(text) : this.#output.invalidUuid(text)
  }

  #binary({ logical }: AvroLayout, size: number): T {
    const wire = this.#wire
    const start = wire.skip(size)
    switch (logical?.name) {
      case 'decimal':
      case 'big-decimal': {
        const decimal =
          logical.name === 'decimal'
            ? readDecimal(wire, start, logical.scale, logical.limit)
            : readBigDecimal(wire.since(start))
        if (decimal === undefined) return this.#bytes(wire.since(start), false)
        this.#budget.spend(size / 8 + Math.abs(decimal.scale) / 32)
        return this.#output.decimal(decimal)
      }
      case 'duration':
        return this.#output.word(durationText(wire.since(start)))
      case 'uuid':
        return this.#output.word(formatUuid(wire.bytes.toString('hex', start, wire.at)))
      default:
        return this.#bytes(wire.since(start), logical === undefined)
    }
  }

  #bytes(bytes: Buffer, mayBeText: boolean): T {
    this.#budget.spend(1 + bytes.length / 16)
    return this.#output.bytes(bytes, mayBeText)
  }
}
