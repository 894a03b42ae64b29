/**
 * Implements `normalize=true`: qualifies type names, uses map syntax, and sorts imports, fields and options. Messages
 * keep their order, because payloads refer to them by index.
 */
import { groupBy, sortedBy } from '../../../base/lists.js'
import { FormatError } from '../format.js'
import { budget, TOKENS_MAX } from './limits.js'
import { floatText, parseDouble, parseInteger } from './literals.js'
import { enter, type NameScope, type ProtoExtension, type Symbols } from './symbols.js'
import {
  type Aggregate,
  allFields,
  type Container,
  type Enum,
  type FieldNode,
  isLiteral,
  listOf,
  type MessageNode,
  type OptionNode,
  type ProtoFile,
  type ProtoOptionValue,
  type RangeNode,
  type Reserved,
  type RpcNode,
  SCALARS,
  type Service,
  wholeValue,
} from './syntax-tree.js'

/** Returns the normalized syntax tree. Throws if the file names a type that does not exist. */
export function normalize(symbols: Symbols): ProtoFile {
  return new Normalizer(symbols).file()
}

type DeclaredField = Pick<ProtoExtension, 'field' | 'scope'>

class Normalizer {
  readonly #symbols: Symbols
  /** Bounds the output, which can far exceed the input: an `extensions` statement's options are copied per range. */
  readonly #spend = budget(TOKENS_MAX, 'The normalized schema', 'option values')

  constructor(symbols: Symbols) {
    this.#symbols = symbols
  }

  file(): ProtoFile {
    const { file } = this.#symbols
    const scope = this.#symbols.scopeOf(file)
    const imports = new Map(file.imports.map(entry => [`${entry.kind} ${entry.path}`, entry]))
    return {
      syntax: file.syntax === 'proto3' ? 'proto3' : undefined,
      package: file.package,
      imports: sortedBy(imports.values(), entry => entry.path),
      ...this.#container(file, scope),
      services: file.services.map(service => this.#service(service, scope)),
    }
  }

  #container(container: Container, scope: NameScope): Container {
    const blocks = container.extends.filter(({ fields }) => fields.length > 0)
    return {
      options: this.#options(container.options, scope),
      messages: container.messages
        .filter(({ name }) => enter(scope, name).type?.entry === undefined)
        .map(message => this.#message(message, enter(scope, message.name))),
      enums: container.enums.map(node => this.#enum(node, enter(scope, node.name))),
      extends: [...groupBy(blocks, ({ target }) => this.#fullName(target, scope))].map(([target, same]) => {
        const fields = same.flatMap(block => block.fields)
        return { target, fields: this.#fields(fields, scope) }
      }),
    }
  }

  #message(message: MessageNode, scope: NameScope): MessageNode {
    const oneofs = message.oneofs
      .filter(({ fields }) => fields.length > 0)
      .map(({ name, fields, options }) => ({
        name,
        fields: this.#fields(fields, scope),
        options: this.#options(options, scope),
      }))
    const extensionRanges = message.extensionRanges.flatMap(({ ranges, options }) =>
      ranges.map(range => ({ ranges: [shortRange(range)], options: this.#options(options, scope) })),
    )
    return {
      name: message.name,
      fields: this.#fields(message.fields, scope),
      oneofs: sortedBy(oneofs, ({ fields }) => fields[0]!.number),
      reserved: splitReserved(message.reserved),
      extensionRanges: sortedBy(extensionRanges, ({ ranges }) => ranges[0]!.start),
      ...this.#container(message, scope),
    }
  }

  #fields(fields: readonly FieldNode[], scope: NameScope): FieldNode[] {
    return sortedBy(fields, field => field.number).map(field => {
      if (field.group !== undefined) return { ...field, group: this.#message(field.group, enter(scope, field.type)) }
      const options = this.#options(field.options, scope)
      if (SCALARS.has(field.type)) return { ...field, options }
      if (field.mapKey !== undefined) return { ...field, options, type: this.#mapValue(field.type, scope) }
      const { entry, scope: typeScope } = this.#symbols.type(field.type, scope)
      if (entry === undefined) return { ...field, options, type: typeScope.fullName }
      return { ...field, options, label: undefined, mapKey: entry.key, type: this.#mapValue(entry.value, typeScope) }
    })
  }

  /** Resolves the value type of a map. An unknown type stays as it is, because Confluent accepts it. */
  #mapValue(type: string, scope: NameScope): string {
    return SCALARS.has(type) ? type : (this.#symbols.findType(type, scope)?.scope.fullName ?? type)
  }

  #fullName(type: string, scope: NameScope): string {
    const found = this.#symbols.type(type, scope)
    if (found.entry !== undefined) throw new FormatError(`The map entry ${type} can only be the type of a field`)
    return found.scope.fullName
  }

  #enum(node: Enum, scope: NameScope): Enum {
    const byName = sortedBy(node.values, value => value.name)
    return {
      name: node.name,
      values: sortedBy(byName, value => value.number).map(value => ({
        ...value,
        options: this.#options(value.options, scope),
      })),
      reserved: splitReserved(node.reserved),
      options: this.#options(node.options, scope),
    }
  }

  #service(service: Service, scope: NameScope): Service {
    const parameter = ({ type, stream }: RpcNode['input']) => ({ type: this.#fullName(type, scope), stream })
    const methods = service.methods.map(({ name, input, output, options }) => ({
      name,
      input: parameter(input),
      output: parameter(output),
      options: this.#options(options, scope),
    }))
    return { name: service.name, methods, options: this.#options(service.options, scope) }
  }

  #options(options: readonly OptionNode[], scope: NameScope): OptionNode[] {
    if (options.length === 0) return []
    this.#spend(options.length)
    const resolved = options.map(option => {
      const extension = option.custom ? this.#symbols.findExtension(option.name, scope) : undefined
      if (extension === undefined) return { option, single: undefined }
      const whole = { ...option, name: extension.name, path: [], value: wholeValue(option) }
      return { option: whole, single: extension.field.label === 'repeated' ? undefined : extension }
    })
    // Merge the statements that set the same non-repeated extension into one value.
    const merged = [...groupBy(resolved, entry => entry.single ?? entry).values()].map(same => {
      const values = same.map(({ option }) => option.value)
      const value = same[0]!.single === undefined ? values[0]! : this.#merge(values, same[0]!.single, scope)
      const normal = Array.isArray(value) ? value.map(item => this.#value(item, scope)) : this.#value(value, scope)
      return { ...same[0]!.option, value: normal }
    })
    return sortedBy(merged, option => option.name)
  }

  /**
   * Merges the values of one field as protoc does: a repeated field keeps all of them, and a message is merged field by
   * field. Confluent drops equal values, and turns the parts of a message into a list.
   */
  #merge(values: ProtoOptionValue[], { field, scope }: DeclaredField, from: NameScope): ProtoOptionValue {
    if (values.length === 1) return values[0]!
    if (field.label === 'repeated' || field.mapKey !== undefined) return values.flatMap(listOf)
    const type = SCALARS.has(field.type) ? undefined : this.#symbols.findType(field.type, scope)
    if (type?.message === undefined || !values.every(value => value instanceof Map)) return values.at(-1)!

    const fields = allFields(type.message)
    const merged: Aggregate = new Map()
    for (const [key, same] of groupBy(
      values.flatMap(value => [...value]),
      ([name]) => name,
    )) {
      this.#spend(fields.length / 256)
      const own = fields.find(({ name }) => name === key)
      const extension = key.startsWith('[') ? this.#symbols.findExtension(key.slice(1, -1), from) : undefined
      const member = own === undefined ? extension : { field: own, scope: type.scope }
      const items = same.map(([, value]) => value)
      merged.set(key, member === undefined ? items.flatMap(listOf) : this.#merge(items, member, from))
    }
    return merged
  }

  #value(value: ProtoOptionValue, scope: NameScope): ProtoOptionValue {
    this.#spend(isLiteral(value) ? 1 + value.text.length / 64 : 1)
    if (isLiteral(value)) return value.quoted ? value : { text: decimal(value.text), quoted: false }
    if (Array.isArray(value)) {
      const items = value.map(item => this.#value(item, scope))
      return items.length === 1 ? items[0]! : items
    }
    const entries = [...value].map(([key, item]): [string, ProtoOptionValue] => {
      const extension = key.startsWith('[') ? this.#symbols.findExtension(key.slice(1, -1), scope) : undefined
      return [extension === undefined ? key : `[${extension.name}]`, this.#value(item, scope)]
    })
    return new Map(sortedBy(entries, ([key]) => key).filter(([, item]) => listOf(item).length > 0))
  }
}

/** Rewrites a number in decimal notation without rounding. Confluent rounds, and so corrupts values like 0.0001. */
function decimal(text: string): string {
  // Whether an integer zero keeps its sign depends on the type of its field.
  if (text.startsWith('-') && parseInteger(text) === 0n) return '-0'
  const value = /^(\d|-[\d.])/.test(text) ? (parseInteger(text) ?? parseDouble(text)) : undefined
  return typeof value === 'number' ? floatText(value) : String(value ?? text)
}

function shortRange(range: RangeNode): RangeNode {
  return range.end === range.start ? { start: range.start } : range
}

function splitReserved(statements: readonly Reserved[]): Reserved[] {
  const items = statements.flat()
  const ranges = items.filter(item => typeof item !== 'string').map(shortRange)
  const names = items.filter(item => typeof item === 'string')
  return [...sortedBy(ranges, range => range.start), ...names.sort()].map(item => [item])
}
