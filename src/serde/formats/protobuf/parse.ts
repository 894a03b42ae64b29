/**
 * Parses .proto text. Library parsers cannot be used, because they drop details that the stored text must keep: the
 * spelling of numbers and options, and the grouping of `reserved` and `extend` statements.
 */
import { checkNesting, type Spend } from './limits.js'
import { acceptOption, trailingOptions } from './parse-options.js'
import { Scanner } from './scanner.js'
import {
  type Container,
  type Enum,
  emptyContainer,
  emptyMessage,
  type FieldNode,
  isMapKey,
  type MessageNode,
  type Oneof,
  type OptionNode,
  optionText,
  type ProtoFile,
  type RangeNode,
  type Reserved,
  type RpcNode,
  rangeMax,
  type Service,
  standardOption,
} from './syntax-tree.js'

const LABELS = ['optional', 'required', 'repeated'] as const

export function parseProto(text: string, spend: Spend): ProtoFile {
  return new Parser(new Scanner(text, spend)).file()
}

class Parser {
  readonly #scanner: Scanner
  readonly #file: ProtoFile = { syntax: undefined, package: '', imports: [], services: [], ...emptyContainer() }

  constructor(scanner: Scanner) {
    this.#scanner = scanner
  }

  file(): ProtoFile {
    const scanner = this.#scanner
    const file = this.#file
    if (scanner.token === 'edition') throw scanner.error('edition is not currently supported')
    if (scanner.accept('syntax')) {
      scanner.expect('=')
      const syntax = scanner.string()
      if (syntax !== 'proto2' && syntax !== 'proto3') throw scanner.error(`unexpected syntax: ${syntax}`)
      file.syntax = syntax
      scanner.expect(';')
    }
    while (scanner.token !== '') {
      if (scanner.accept(';') || this.#acceptDeclaration(file, 1)) continue
      if (scanner.accept('package')) {
        file.package = scanner.word()
        scanner.expect(';')
      } else if (scanner.accept('import')) {
        const kind = (['public', 'weak'] as const).find(word => scanner.accept(word)) ?? 'plain'
        file.imports.push({ kind, path: scanner.atString ? scanner.string() : scanner.word() })
        scanner.expect(';')
      } else if (scanner.accept('service')) file.services.push(this.#service())
      else if (scanner.token === 'syntax')
        throw scanner.error("'syntax' element must be the first declaration in a file")
      else throw scanner.error(`unexpected label: ${scanner.token}`)
    }
    for (const declarations of [[...file.messages, ...file.enums], file.services]) {
      const names = new Set<string>()
      for (const { name } of declarations) {
        if (names.has(name)) throw scanner.error(`${name} is already defined`)
        names.add(name)
      }
    }
    return file
  }

  #block(statement: () => void): void {
    this.#scanner.expect('{')
    while (!this.#scanner.accept('}')) if (!this.#scanner.accept(';')) statement()
  }

  #acceptDeclaration(container: Container, depth: number): boolean {
    const scanner = this.#scanner
    if (scanner.accept('message')) container.messages.push(this.#message(depth))
    else if (scanner.accept('enum')) container.enums.push(this.#enum())
    else if (scanner.accept('extend'))
      container.extends.push({ target: scanner.typeName(), fields: this.#plainFields() })
    else return acceptOption(scanner, container.options)
    return true
  }

  #message(depth: number): MessageNode {
    checkNesting(depth)
    const scanner = this.#scanner
    const message = emptyMessage(scanner.word())
    this.#block(() => {
      if (this.#acceptDeclaration(message, depth + 1)) return
      if (scanner.accept('oneof')) message.oneofs.push(this.#oneof())
      else if (scanner.accept('reserved')) message.reserved.push(this.#reserved())
      else if (scanner.accept('extensions')) {
        message.extensionRanges.push({ ranges: this.#list(() => this.#range()), options: trailingOptions(scanner) })
      } else message.fields.push(this.#fieldOrGroup(this.#label()))
    })
    resolveMax(message, [...message.reserved, ...message.extensionRanges.map(({ ranges }) => ranges)])
    return message
  }

  #oneof(): Oneof {
    const oneof: Oneof = { name: this.#scanner.word(), fields: [], options: [] }
    this.#block(() => {
      if (!acceptOption(this.#scanner, oneof.options)) oneof.fields.push(this.#fieldOrGroup(undefined))
    })
    return oneof
  }

  #label(): FieldNode['label'] {
    const scanner = this.#scanner
    const isProto3 = this.#file.syntax === 'proto3'
    if (isProto3 && scanner.token === 'required') {
      throw scanner.error("'required' label forbidden in proto3 field declarations")
    }
    const label = LABELS.find(word => scanner.accept(word))
    if (scanner.token === 'map') {
      if (label !== undefined) throw scanner.error("'map' type cannot have label")
    } else if (label === undefined && !isProto3) throw scanner.expected('optional, required or repeated')
    return label
  }

  /** Parses the body of a group or an `extend`. Confluent's Java client accepts only fields there. */
  #plainFields(): FieldNode[] {
    const fields: FieldNode[] = []
    this.#block(() => fields.push(this.#field(this.#label())))
    return fields
  }

  #fieldOrGroup(label: FieldNode['label']): FieldNode {
    if (!this.#scanner.accept('group')) return this.#field(label)
    const { name, number } = this.#nameAndNumber()
    const group = { ...emptyMessage(name), fields: this.#plainFields() }
    return { label, type: name, name: name.toLowerCase(), number, options: [], group }
  }

  #field(label: FieldNode['label']): FieldNode {
    const scanner = this.#scanner
    let type = scanner.typeName()
    let mapKey: string | undefined
    if (type === 'map') {
      scanner.expect('<')
      if (!isMapKey(scanner.token)) {
        throw scanner.expected('an integer type, bool or string as the key of a map')
      }
      mapKey = scanner.word()
      scanner.expect(',')
      type = scanner.typeName()
      scanner.expect('>')
    }
    const { name, number } = this.#nameAndNumber()
    const field = { label, type, name, number, options: fieldOptions(trailingOptions(scanner), type) }
    return mapKey === undefined ? field : { ...field, mapKey }
  }

  #nameAndNumber(): { name: string; number: number } {
    const name = this.#scanner.name()
    this.#scanner.expect('=')
    return { name, number: this.#scanner.integer() }
  }

  #list<T>(item: () => T): T[] {
    const items = [item()]
    while (this.#scanner.accept(',')) items.push(item())
    return items
  }

  #reserved(): Reserved {
    const items = this.#list(() => (this.#scanner.atString ? this.#scanner.string() : this.#range()))
    this.#scanner.expect(';')
    return items
  }

  #range(): RangeNode {
    const start = this.#scanner.integer()
    if (!this.#scanner.accept('to')) return { start }
    return { start, end: this.#scanner.accept('max') ? Infinity : this.#scanner.integer() }
  }

  #enum(): Enum {
    const scanner = this.#scanner
    const result: Enum = { name: scanner.word(), values: [], reserved: [], options: [] }
    this.#block(() => {
      if (acceptOption(scanner, result.options)) return
      if (scanner.accept('reserved')) result.reserved.push(this.#reserved())
      else result.values.push({ ...this.#nameAndNumber(), options: trailingOptions(scanner) })
    })
    resolveMax(result, result.reserved)
    return result
  }

  #service(): Service {
    const service: Service = { name: this.#scanner.word(), methods: [], options: [] }
    this.#block(() => {
      if (!acceptOption(this.#scanner, service.options)) service.methods.push(this.#method())
    })
    return service
  }

  #method(): RpcNode {
    const scanner = this.#scanner
    scanner.expect('rpc')
    const name = scanner.word()
    const input = this.#parameter()
    scanner.expect('returns')
    const method: RpcNode = { name, input, output: this.#parameter(), options: [] }
    if (scanner.accept(';')) return method
    this.#block(() => {
      if (!acceptOption(scanner, method.options)) throw scanner.expected('an option')
    })
    return method
  }

  #parameter(): RpcNode['input'] {
    this.#scanner.expect('(')
    const parameter = { stream: this.#scanner.accept('stream'), type: this.#scanner.typeName() }
    this.#scanner.expect(')')
    return parameter
  }
}

/** Replaces each `max` by its number, which can depend on an option that follows the range. */
function resolveMax(node: MessageNode | Enum, statements: readonly Reserved[]): void {
  const max = rangeMax(node)
  for (const item of statements.flat()) if (typeof item !== 'string' && item.end === Infinity) item.end = max
}

/** Rewrites field options as Confluent stores them: `default` and `json_name` last, and string defaults quoted. */
function fieldOptions(written: OptionNode[], type: string): OptionNode[] {
  let options = written
  for (const name of ['default', 'json_name']) {
    const text = optionText(written, name)
    if (text === undefined) continue
    const quoted = name === 'json_name' || type === 'string' || type === 'bytes' || !/^[\w.-]{1,512}$/.test(text)
    options = [...options.filter(option => option.custom || option.name !== name), standardOption(name, text, quoted)]
  }
  return options
}
