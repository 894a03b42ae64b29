/** Generates an example Avro value for the user to fill in. */
import { Budget } from '../budget.js'
import { FormatError } from '../format.js'
import { decimalText } from '../readable/decimals.js'
import { JSON_OUTPUT } from '../readable/outputs.js'
import { TIME_EXAMPLES } from '../readable/times.js'
import { UUID_EXAMPLE } from './binary-input.js'
import { decodeAvro } from './decode.js'
import { encodeDefault } from './encode.js'
import type { AvroLayout, AvroMember } from './layout.js'
import type { EnumType, RecordType } from './types.js'

/** After this many values, the template uses null for optional fields and leaves collections empty. */
const DETAILED_VALUES_MAX = 1000
const SIMPLE_EXAMPLES = {
  null: 'null',
  boolean: 'false',
  int: '0',
  long: '0',
  float: '0.0',
  double: '0.0',
  string: '""',
}

export function avroTemplate(layout: AvroLayout): string {
  const example = new Examples().of(layout)
  if (example === undefined) throw new FormatError('The schema has no value that can be written')
  return example
}

class Examples {
  readonly #budget = new Budget('The template')
  /** The records currently being expanded. They are not expanded again, to stop infinite recursion. */
  readonly #open = new Set<AvroLayout>()
  #count = 0

  /** Returns an example as JSON, or undefined if none exists, as for a record that would contain itself. */
  of(layout: AvroLayout): string | undefined {
    this.#budget.spend()
    const isDetailed = ++this.#count <= DETAILED_VALUES_MAX
    const logical = logicalExample(layout)
    if (logical !== undefined) return this.#budget.text(logical)
    switch (layout.kind) {
      case 'record':
        return this.#open.has(layout) ? undefined : this.#budget.nested(() => this.#record(layout))
      case 'union':
        return this.#budget.nested(() => this.#union(layout, isDetailed))
      case 'array':
      case 'map': {
        const item = isDetailed ? this.#budget.nested(() => this.of(layout.members[0]!.layout)) : undefined
        if (layout.kind === 'array') return `[${item ?? ''}]`
        return item === undefined ? '{}' : `{"key":${item}}`
      }
      case 'enum': {
        const [symbol] = (layout.type as EnumType).symbols
        return symbol && this.#budget.text(`"${symbol}"`)
      }
      case 'bytes':
      case 'fixed':
        this.#budget.spend((layout.size ?? 0) / 8)
        return `{"hex":"${'00'.repeat(layout.size ?? 0)}"}`
      default:
        return SIMPLE_EXAMPLES[layout.kind]
    }
  }

  #record(record: AvroLayout): string | undefined {
    const values: string[] = []
    this.#open.add(record)
    for (const member of record.members) {
      this.#budget.text(member.key)
      const value = this.#default(record.type as RecordType, member) ?? this.of(member.layout)
      if (value === undefined) break
      values.push(value)
    }
    this.#open.delete(record)
    return values.length === record.members.length ? JSON_OUTPUT.record(record.members, values) : undefined
  }

  /** Returns the default of a field as its example, unless the default is null or empty. */
  #default({ fields }: RecordType, { name, layout }: AvroMember): string | undefined {
    const value = fields.get(name)!.default
    if (value === undefined || value === null) return undefined
    const payload = encodeDefault(layout, value, this.#budget)
    const text = payload && this.#budget.text(decodeAvro(layout, payload, JSON_OUTPUT))
    return text === undefined || ['[]', '{}', '{"hex":""}', '{"text":""}'].includes(text) ? undefined : text
  }

  #union({ members, isOptional }: AvroLayout, isDetailed: boolean): string | undefined {
    this.#budget.spend(members.length / 4)
    const hasNull = members.some(({ layout }) => layout.kind === 'null')
    if (hasNull && !isDetailed) return 'null'
    for (const { key, layout } of members) {
      const value = layout.kind === 'null' ? undefined : this.of(layout)
      if (value !== undefined) return isOptional ? value : `{${this.#budget.text(key)}${value}}`
    }
    return hasNull ? 'null' : undefined
  }
}

function logicalExample({ logical }: AvroLayout): string | undefined {
  switch (logical?.name) {
    case undefined:
    case 'opaque':
      return undefined
    case 'decimal':
      return decimalText({ unscaled: 0n, scale: logical.scale })
    case 'big-decimal':
    case 'variable-decimal':
      return '0.00'
    case 'duration':
      return '"P1DT12H"'
    case 'uuid':
      return `"${UUID_EXAMPLE}"`
    default:
      return `"${TIME_EXAMPLES[logical!.name]}"`
  }
}
