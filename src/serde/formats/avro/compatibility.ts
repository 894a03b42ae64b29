/** Avro's rules of schema resolution, with the error types, paths and texts of Confluent's registry. */

import { entryOf } from '../../../base/lists.js'
import { Budget, PairMap, REASONS_MAX } from '../budget.js'
import type { SchemaRoles } from '../format.js'
import {
  type AvroField,
  type AvroType,
  branchName,
  ELEMENT_KEYS,
  type EnumType,
  isNamed,
  type NamedType,
  type RecordType,
  type UnionType,
} from './types.js'

interface Reason {
  readonly type: keyof typeof DESCRIPTIONS
  readonly path: string
  readonly detail: string
  /** The names of the fields that lead to the problem, as in 'address.zip'. Set only with `namesFields`. */
  readonly field?: string
}

type Words = SchemaRoles & { readonly path: string; readonly detail: string }

const DESCRIPTIONS = {
  NAME_MISMATCH: ({ path }: Words) => `The name of the schema has changed (path '${path}')`,
  TYPE_MISMATCH: ({ path, reader, writer }: Words) =>
    `The type (path '${path}') of a field in the ${reader} schema does not match with the ${writer} schema`,
  FIXED_SIZE_MISMATCH: ({ path, reader, writer }: Words) =>
    `The size of FIXED type field at path '${path}' in the ${reader} schema does not match with the ${writer} schema`,
  MISSING_ENUM_SYMBOLS: ({ path, detail, reader, writer }: Words) =>
    `The ${reader} schema is missing enum symbols '${detail}' at path '${path}' in the ${writer} schema`,
  MISSING_UNION_BRANCH: ({ path, reader, writer }: Words) =>
    `The ${reader} schema is missing a type inside a union field at path '${path}' in the ${writer} schema`,
  READER_FIELD_MISSING_DEFAULT_VALUE: ({ path, detail, reader, writer }: Words) =>
    `The field '${detail}' at path '${path}' in the ${reader} schema has no default value and is missing in the ${writer} schema`,
  /** Confluent has no error type for this case; its check fails with an exception. */
  AMBIGUOUS_FIELD: ({ path, detail, reader, writer }: Words) =>
    `The field '${detail}' at path '${path}' in the ${reader} schema matches multiple fields in the ${writer} schema`,
}

/** What follows "The field 'address.zip'". Confluent's paths have only numbers, and end at a union. */
const PREDICATES: Record<Reason['type'], (words: Words) => string> = {
  NAME_MISMATCH: ({ detail, reader }) => `has a type with another name in the ${reader} schema (${detail})`,
  TYPE_MISMATCH: ({ detail, reader, writer }) =>
    `has a type in the ${reader} schema that cannot read the ${writer} one (${detail})`,
  FIXED_SIZE_MISMATCH: ({ detail, reader }) => `has another size in the ${reader} schema (${detail})`,
  MISSING_ENUM_SYMBOLS: ({ detail, reader }) => `lacks the enum symbols ${detail} in the ${reader} schema`,
  MISSING_UNION_BRANCH: ({ detail, reader }) => `lacks the type ${detail} in its union in the ${reader} schema`,
  READER_FIELD_MISSING_DEFAULT_VALUE: ({ reader, writer }) =>
    `has no default value in the ${reader} schema, and is missing in the ${writer} schema`,
  AMBIGUOUS_FIELD: ({ writer }) => `matches several fields of the ${writer} schema`,
}

/** Avro's type promotions: maps a writer's type to the other reader types that can read it. */
export const PROMOTIONS: Partial<Record<AvroType['kind'], readonly string[]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
}

export function avroIncompatibilities(reader: AvroType, writer: AvroType, roles: SchemaRoles): string[] {
  const budget = new Budget('The comparison of the schemas')
  const { namesFields = false } = roles
  return new Resolution(budget, namesFields).reasons(reader, writer, '').map(({ type, path, detail, field }) => {
    if (namesFields) {
      const subject = field === undefined ? 'The top level' : `The field '${field}'`
      return budget.text(`${subject} ${PREDICATES[type]({ ...roles, path, detail })}.`)
    }
    const description = DESCRIPTIONS[type]({ ...roles, path: path || '/', detail })
    return budget.text(`{errorType:'${type}', description:'${description}', additionalInfo:'${detail}'}`)
  })
}

class Resolution {
  readonly #budget: Budget
  readonly #namesFields: boolean
  readonly #results = new PairMap<AvroType, readonly Reason[]>()
  readonly #branches = new Map<UnionType, Map<string, AvroType[]>>()

  constructor(budget: Budget, namesFields: boolean) {
    this.#budget = budget
    this.#namesFields = namesFields
  }

  reasons(reader: AvroType, writer: AvroType, path: string): readonly Reason[] {
    this.#budget.spend()
    if (writer.kind === 'union') {
      // The reader must read every branch. If the reader is not a union, Confluent's error paths restart from here.
      return this.#gather(writer.branches, (branch, index) =>
        this.reasons(reader, branch, reader.kind === 'union' ? `${path}/${index}` : ''),
      )
    }
    if (reader.kind === 'union') return this.#union(reader, writer, path)
    if (reader.kind !== writer.kind) {
      if (PROMOTIONS[writer.kind]?.includes(reader.kind)) return []
      const detail = `reader type: ${reader.kind.toUpperCase()} not compatible with writer type: ${writer.kind.toUpperCase()}`
      return [{ type: 'TYPE_MISMATCH', path, detail }]
    }
    if ('element' in reader && 'element' in writer) {
      return this.#budget.nested(() =>
        this.reasons(reader.element, writer.element, `${path}/${ELEMENT_KEYS[reader.kind]}`),
      )
    }
    return isNamed(reader) && isNamed(writer)
      ? (this.#results.get(reader, writer) ?? this.#named(reader, writer, path))
      : []
  }

  #union(reader: UnionType, writer: AvroType, path: string): readonly Reason[] {
    let ofClosest: readonly Reason[] | undefined
    for (const branch of this.#candidates(reader, writer)) {
      const reasons = this.reasons(branch, writer, '')
      if (reasons.length === 0) return []
      ofClosest ??= reasons
    }
    if (this.#namesFields) return ofClosest ?? [{ type: 'MISSING_UNION_BRANCH', path, detail: branchName(writer) }]
    const detail = `reader union lacking writer type: ${writer.kind.toUpperCase()}`
    return [{ type: 'MISSING_UNION_BRANCH', path, detail }]
  }

  /** Puts the name of a field before the fields that its reasons name. */
  #within({ name }: AvroField, reasons: readonly Reason[]): readonly Reason[] {
    if (!this.#namesFields) return reasons
    return reasons.map(reason => ({ ...reason, field: reason.field === undefined ? name : `${name}.${reason.field}` }))
  }

  /** Finds the union branches that match the writer's name or kind. An index avoids quadratic time on large unions. */
  #candidates(union: UnionType, writer: AvroType): AvroType[] {
    const index = entryOf(this.#branches, union, () => indexBranches(union, this.#budget))
    const others = isNamed(writer) ? [writer.name] : (PROMOTIONS[writer.kind] ?? [])
    const found = [branchName(writer), ...others].flatMap(name => index.get(name) ?? [])
    this.#budget.spend(found.length / 4)
    return found
  }

  #named(reader: NamedType, writer: NamedType, path: string): readonly Reason[] {
    // Assume that the pair is compatible during its comparison, to stop infinite recursion on recursive types.
    this.#results.set(reader, writer, [])
    const reasons: Reason[] = []
    if (reader.name !== writer.name && !reader.aliases.has(writer.fullName)) {
      reasons.push({ type: 'NAME_MISMATCH', path: `${path}/name`, detail: `expected: ${writer.fullName}` })
    }
    if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) {
      const detail = `expected: ${writer.size}, found: ${reader.size}`
      reasons.push({ type: 'FIXED_SIZE_MISMATCH', path: `${path}/size`, detail })
    } else if (reader.kind === 'enum' && writer.kind === 'enum') {
      reasons.push(...this.#symbols(reader, writer, `${path}/symbols`))
    } else if (reader.kind === 'record' && writer.kind === 'record') {
      const check = (field: AvroField, index: number) =>
        this.#within(field, this.#field(field, writer, `${path}/fields/${index}`))
      reasons.push(...this.#gather(reader.fields.values(), check))
    }
    reasons.splice(REASONS_MAX)
    this.#results.set(reader, writer, reasons)
    return reasons
  }

  #symbols(reader: EnumType, writer: EnumType, path: string): Reason[] {
    if (reader.default !== undefined) return []
    this.#budget.spend(writer.symbols.length)
    const missing = writer.symbols.filter(symbol => !reader.indexes.has(symbol)).sort()
    if (missing.length === 0) return []
    return [{ type: 'MISSING_ENUM_SYMBOLS', path, detail: this.#budget.text(`[${missing.join(', ')}]`) }]
  }

  #field(field: AvroField, writer: RecordType, path: string): readonly Reason[] {
    this.#budget.spend(1 + field.aliases.length)
    const [written, second] = [field.name, ...field.aliases].flatMap(name => writer.fields.get(name) ?? [])
    if (second !== undefined) return [{ type: 'AMBIGUOUS_FIELD', path, detail: field.name }]
    if (written !== undefined) return this.reasons(field.type, written.type, `${path}/type`)
    if (field.default !== undefined) return []
    // The writer lacks this field, and the enum's default symbol cannot stand in. Java reports that as a type mismatch.
    if (field.type.kind === 'enum' && field.type.default !== undefined)
      return this.reasons(field.type, writer, `${path}/type`)
    return [{ type: 'READER_FIELD_MISSING_DEFAULT_VALUE', path, detail: field.name }]
  }

  #gather<T>(items: Iterable<T>, check: (item: T, index: number) => readonly Reason[]): Reason[] {
    return this.#budget.nested(() => {
      const reasons: Reason[] = []
      let index = 0
      for (const item of items) if (reasons.push(...check(item, index++)) >= REASONS_MAX) break
      return reasons.slice(0, REASONS_MAX)
    })
  }
}

function indexBranches(union: UnionType, budget: Budget): Map<string, AvroType[]> {
  const index = new Map<string, AvroType[]>()
  for (const branch of union.branches) {
    for (const name of isNamed(branch) ? [branch.fullName, branch.name, ...branch.aliases.keys()] : [branch.kind]) {
      budget.spend()
      entryOf(index, name, () => []).push(branch)
    }
  }
  return index
}
