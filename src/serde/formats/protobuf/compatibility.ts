/** Finds the schema changes that Confluent's registry rejects, and reports them with Confluent's wording. */
import { REASONS_MAX } from '../budget.js'
import type { SchemaRoles } from '../format.js'
import { budget, TOKENS_MAX } from './limits.js'
import { enter, type NameScope, type ProtoType, type Symbols } from './symbols.js'
import type { Container, FieldNode } from './syntax-tree.js'

const DESCRIPTIONS = {
  PACKAGE_CHANGED: 'The package at PATH in READER does not match the package in WRITER',
  MESSAGE_REMOVED: 'READER is missing a MESSAGE type at path PATH in WRITER',
  FIELD_KIND_CHANGED: 'The type of a field at path PATH in READER does not match WRITER',
  FIELD_SCALAR_KIND_CHANGED: 'The kind of a SCALAR field at path PATH in READER does not match its kind in WRITER',
  FIELD_NAMED_TYPE_CHANGED: 'The type of a MESSAGE field at path PATH in READER does not match its type in WRITER',
  FIELD_NUMERIC_LABEL_CHANGED:
    'The label for a NUMERIC field at path PATH in READER does not match its label in WRITER',
  REQUIRED_FIELD_ADDED: 'A required field  at path PATH in READER is missing in WRITER',
  REQUIRED_FIELD_REMOVED: 'READER is missing a required field at path: PATH in WRITER',
  ONEOF_FIELD_REMOVED: 'READER is missing a oneof field at path PATH in WRITER',
  MULTIPLE_FIELDS_MOVED_TO_ONEOF: 'Multiple fields in the oneof at path PATH in READER are outside a oneof in WRITER',
  FIELD_MOVED_TO_EXISTING_ONEOF: 'A field in the oneof at path PATH in READER is outside an existing oneof in WRITER',
}

/** Maps each scalar type to its wire encoding. Types with the same encoding are compatible. */
const ENCODINGS = new Map(
  Object.entries({
    varint: ['int32', 'int64', 'uint32', 'uint64', 'bool'],
    zigzag: ['sint32', 'sint64'],
    bytes: ['string', 'bytes'],
    fixed32: ['fixed32', 'sfixed32'],
    fixed64: ['fixed64', 'sfixed64'],
    float: ['float'],
    double: ['double'],
  }).flatMap(([encoding, types]) => types.map(type => [type, encoding])),
)

type Shape =
  | { readonly kind: 'scalar'; readonly encoding: string; readonly label?: FieldNode['label'] }
  | { readonly kind: 'message'; readonly name: string; readonly type: ProtoType | undefined }
  | { readonly kind: 'map'; readonly key: Shape; readonly value: Shape }

interface Finding {
  readonly type: keyof typeof DESCRIPTIONS
  readonly path: string
  /** A comparison of imported messages. If set, the finding is reported only when that comparison fails. */
  readonly ifFailed?: Check
}

/** The comparison of the two files, or of two versions of an imported message. */
interface Check {
  readonly find: () => Iterable<Finding>
  readonly users: Check[]
  findings: Finding[]
}

export function incompatibilities(reader: Symbols, writer: Symbols, roles: SchemaRoles): string[] {
  return new Comparison(reader, writer)
    .run()
    .slice(0, REASONS_MAX)
    .map(({ type, path }) => {
      const description = DESCRIPTIONS[type]
        .replace('READER', `the ${roles.reader} schema`)
        .replace('WRITER', `the ${roles.writer} schema`)
        .replace(/^the/, 'The')
        .replace('PATH', `'#/${path}'`)
      return `{errorType:"${type}", description:"${description}"}`
    })
}

class Comparison {
  readonly #reader: Symbols
  readonly #writer: Symbols
  readonly #checks = new Map<string, Check>()
  readonly #spend = budget(2 * TOKENS_MAX, 'The comparison of the schemas', 'steps')

  constructor(reader: Symbols, writer: Symbols) {
    this.#reader = reader
    this.#writer = writer
  }

  /**
   * Returns the incompatibilities. A message also fails its check if a message that it uses fails. Messages can use
   * each other, so this first runs each check once, and then propagates the failures.
   */
  run(): Finding[] {
    this.#check('', () => this.#files())
    const failed = new Set<Check>()
    for (const check of this.#checks.values()) {
      check.findings = [...check.find()]
      for (const { ifFailed } of check.findings) {
        if (ifFailed === undefined) failed.add(check)
        else ifFailed.users.push(check)
      }
    }
    for (const check of failed) for (const user of check.users) failed.add(user)
    return [...this.#checks.values()]
      .reverse()
      .flatMap(check => check.findings.filter(({ ifFailed }) => ifFailed === undefined || failed.has(ifFailed)))
  }

  #check(key: string, find: Check['find']): Check {
    if (!this.#checks.has(key)) this.#checks.set(key, { find, users: [], findings: [] })
    return this.#checks.get(key)!
  }

  *#files(): Iterable<Finding> {
    const [read, written] = [this.#reader.file, this.#writer.file]
    if (read.package !== written.package) yield { type: 'PACKAGE_CHANGED', path: '' }
    yield* this.#declared(read, this.#reader.scopeOf(read), written, this.#writer.scopeOf(written))
  }

  *#declared(read: Container, readScope: NameScope, written: Container, writtenScope: NameScope): Iterable<Finding> {
    this.#spend(read.messages.length + written.messages.length)
    const kept = new Set(read.messages.map(({ name }) => name))
    for (const name of new Set(written.messages.map(message => message.name))) {
      const type = enter(writtenScope, name).type!
      if (kept.has(name)) yield* this.#messages(enter(readScope, name).type!, type)
      else if (type.entry === undefined) yield { type: 'MESSAGE_REMOVED', path: pathOf(type) }
    }
  }

  *#messages(readType: ProtoType, writtenType: ProtoType): Iterable<Finding> {
    const [read, written] = [readType.message, writtenType.message]
    if (read === undefined || written === undefined) return
    const base = pathOf(writtenType)
    const compare = (now: FieldNode, before: FieldNode, path: string) =>
      this.#shapes(
        fieldShape(this.#reader, now, readType.scope),
        fieldShape(this.#writer, before, writtenType.scope),
        path,
      )
    const outside = this.#byNumber(written.fields)
    const inside = this.#byNumber(written.oneofs.flatMap(oneof => oneof.fields))
    for (const { name, fields } of read.oneofs) {
      const moved = fields.filter(({ number }) => outside.delete(number)).length
      if (moved > 1) yield { type: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF', path: `${base}/${name}` }
      if (moved === 1 && fields.some(({ number }) => inside.has(number))) {
        yield { type: 'FIELD_MOVED_TO_EXISTING_ONEOF', path: `${base}/${name}` }
      }
    }
    const readOneofs = new Map(read.oneofs.map(({ name, fields }) => [name, this.#byNumber(fields)]))
    for (const { name, fields } of written.oneofs) {
      for (const [number, before] of this.#byNumber(readOneofs.has(name) ? fields : [])) {
        const now = readOneofs.get(name)!.get(number)
        if (now === undefined) yield { type: 'ONEOF_FIELD_REMOVED', path: `${base}/${name}/${number}` }
        else yield* compare(now, before, `${base}/${name}/${number}`)
      }
    }
    const readFields = this.#byNumber(read.fields)
    for (const number of this.#byNumber([...outside.values(), ...read.fields]).keys()) {
      const [now, before, path] = [readFields.get(number), outside.get(number), `${base}/${number}`]
      if (now !== undefined && before !== undefined) yield* compare(now, before, path)
      else if (now?.label === 'required') yield { type: 'REQUIRED_FIELD_ADDED', path }
      else if (before?.label === 'required') yield { type: 'REQUIRED_FIELD_REMOVED', path }
    }
    yield* this.#declared(read, readType.scope, written, writtenType.scope)
  }

  /** Indexes fields by ascending number. Groups are left out, because Confluent does not compare them. */
  #byNumber(fields: readonly FieldNode[]): Map<number, FieldNode> {
    this.#spend(fields.length + 1)
    const sorted = fields.filter(({ group }) => group === undefined).sort((left, right) => left.number - right.number)
    return new Map(sorted.map(field => [field.number, field]))
  }

  #shapes(read: Shape, written: Shape, path: string): Finding[] {
    if (read.kind === 'map' && written.kind === 'map') {
      return [...this.#shapes(read.key, written.key, path), ...this.#shapes(read.value, written.value, path)]
    }
    if (read.kind === 'scalar' && written.kind === 'scalar') {
      if (read.encoding !== written.encoding) return [{ type: 'FIELD_SCALAR_KIND_CHANGED', path }]
      const isRelabeled = read.label !== undefined && written.label !== undefined && read.label !== written.label
      return isRelabeled && read.encoding !== 'bytes' ? [{ type: 'FIELD_NUMERIC_LABEL_CHANGED', path }] : []
    }
    if (read.kind !== 'message' || written.kind !== 'message') return [{ type: 'FIELD_KIND_CHANGED', path }]
    const changed: Finding = { type: 'FIELD_NAMED_TYPE_CHANGED', path }
    const [now, before] = [read.type, written.type]
    if (now === undefined || before === undefined) return read.name === written.name ? [] : [changed]
    if (pathOf(now) !== pathOf(before)) return [changed]
    // Only imported message types need a check here. `#files` already compares those in the two main files.
    if (now.file === this.#reader.file && before.file === this.#writer.file) return []
    const ifFailed = this.#check(`${now.scope.fullName} ${before.scope.fullName}`, () => this.#messages(now, before))
    return [{ ...changed, ifFailed }]
  }
}

/** The name without the package, as in `Outer/Inner`. */
function pathOf({ scope, file }: ProtoType): string {
  return scope.fullName.slice(file.package === '' ? 1 : file.package.length + 2).replaceAll('.', '/')
}

function fieldShape(symbols: Symbols, field: FieldNode, scope: NameScope): Shape {
  const shapeOf = (name: string, from: NameScope): Shape => {
    const type = ENCODINGS.has(name) ? undefined : symbols.findType(name, from)
    const encoding = type?.enum === undefined ? ENCODINGS.get(name) : 'varint'
    return encoding === undefined ? { kind: 'message', name, type } : { kind: 'scalar', encoding }
  }
  const shape = shapeOf(field.type, scope)
  if (field.mapKey !== undefined) return { kind: 'map', key: shapeOf(field.mapKey, scope), value: shape }
  if (shape.kind === 'scalar') return { ...shape, label: field.label }
  if (shape.kind !== 'message' || shape.type?.entry === undefined) return shape
  const { key, value } = shape.type.entry
  return { kind: 'map', key: shapeOf(key, scope), value: shapeOf(value, shape.type.scope) }
}
