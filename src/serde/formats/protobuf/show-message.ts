/** Converts a message to JSON text or to a typed value. Both use the fields' JSON names. */
import { ScalarType } from '@bufbuild/protobuf'
import { FormatError } from '../format.js'
import { shortestFloat } from '../java-numbers.js'
import { JSON_OUTPUT, type ValueOutput } from '../readable/outputs.js'
import { formOf } from './forms.js'
import type { Spend } from './limits.js'
import {
  type Element,
  type MessageData,
  type MessageField,
  type Scalar,
  UNKNOWN_FIELDS,
  zeroOf,
} from './message-types.js'

export class Display<T> {
  readonly output: ValueOutput<T>
  /** Whether the output is JSON. Unlike typed values, JSON must encode back to the same bytes. */
  readonly isJson: boolean
  readonly spend: Spend
  /** The message nesting depth of the current value. */
  depth = 0

  constructor(output: ValueOutput<T>, spend: Spend) {
    this.output = output
    this.isJson = Object.is(output, JSON_OUTPUT)
    this.spend = spend
  }

  message(message: MessageData): T {
    this.depth++
    const shown = formOf(message.type)?.show(message, this)
    const result = shown === undefined ? this.output.map(this.members(message, new Map())) : shown
    this.depth--
    return result
  }

  /** Adds the fields of a message to `members`. */
  members({ type, values, unknown }: MessageData, members: Map<string, T>): Map<string, T> {
    for (const field of type.fields) {
      const value = values[field.index]
      if (value !== undefined || field.isImplicit) members.set(field.jsonName, this.field(field, value))
      else if (field.isRequired) throw new FormatError(`The required field ${type.name}.${field.name} is missing`)
      else if (!this.isJson) {
        // For filters, represent an unset field as null. A missing field would be reported as an error.
        this.spend(1)
        members.set(field.jsonName, this.output.constant(null))
      }
    }
    if (unknown === undefined) return members
    return members.set(UNKNOWN_FIELDS, this.output.bytes(Buffer.concat(unknown.map(({ bytes }) => bytes)), false))
  }

  field(field: MessageField, value: MessageData['values'][number]): T {
    if (field.kind === 'single') return this.#item(field, (value as Element | undefined) ?? zeroOf(field.scalar!))
    if (field.kind === 'list')
      return this.output.array(((value ?? []) as Element[]).map(item => this.#item(field, item)))
    const entries = new Map<string, T>()
    for (const [key, item] of (value ?? []) as Map<Scalar, Element>) entries.set(String(key), this.#item(field, item))
    return this.output.map(entries)
  }

  #item(field: MessageField, item: Element): T {
    const { output } = this
    switch (typeof item) {
      case 'string':
        return output.string(item)
      case 'boolean':
        return output.constant(item)
      case 'bigint':
        // Protobuf's JSON quotes 64-bit integers, so that every parser keeps their digits.
        return this.isJson ? output.word(String(item)) : output.integer(item)
      case 'number': {
        if (field.scalar === ScalarType.DOUBLE) return output.float(item)
        if (field.scalar === ScalarType.FLOAT) return output.float(shortestFloat(item))
        const name = field.enumType?.names.get(item)
        if (name === undefined) return output.integer(item)
        return field.enumType!.isNull ? output.constant(null) : output.string(name)
      }
      default:
        return item instanceof Uint8Array ? output.bytes(item, true) : this.message(item)
    }
  }
}
