/**
 * Turns a syntax tree into a FileDescriptorProto. The layout is Confluent's, but types have their full names and map
 * entries have protoc's names, because some Protobuf libraries accept nothing else.
 */
import {
  create,
  createFileRegistry,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  type Registry,
} from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { type FileDescriptorProto, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { FormatError } from '../format.js'
import { BinaryOptions } from './binary-options.js'
import { checkNesting } from './limits.js'
import { escapeBytes, parseDouble, parseInteger } from './literals.js'
import { enter, type NameScope, type ProtoType, type Symbols } from './symbols.js'
import {
  allFields,
  type Container,
  type Enum,
  entryMessage,
  FIELD_NUMBER_MAX,
  type FieldNode,
  type MessageNode,
  type OptionNode,
  optionText,
  type ProtoFile,
  type Reserved,
  SCALARS,
  type Service,
} from './syntax-tree.js'

const LABELS = {
  optional: wkt.FieldDescriptorProto_Label.OPTIONAL,
  required: wkt.FieldDescriptorProto_Label.REQUIRED,
  repeated: wkt.FieldDescriptorProto_Label.REPEATED,
}

export class DescriptorBuilder {
  readonly #symbols: Symbols
  readonly #binaryOptions: BinaryOptions
  #isProto3 = false
  #used = new Set<ProtoFile>()

  constructor(symbols: Symbols) {
    this.#symbols = symbols
    this.#binaryOptions = new BinaryOptions(symbols)
  }

  /** Builds the descriptor of a file. `used` lists the files whose types it uses, even without an import. */
  build(file: ProtoFile, name: string): { descriptor: wkt.FileDescriptorProto; used: ReadonlySet<ProtoFile> } {
    this.#isProto3 = file.syntax === 'proto3'
    this.#used = new Set()
    const scope = this.#symbols.scopeOf(file)
    // Drop imports that are neither references nor built in, because a client could not load them.
    const known = file.imports.filter(({ path }) => this.#symbols.importedFile(path) !== undefined)
    const imports = new Map(known.map(({ path, kind }) => [path, kind]))
    const indexes = (wanted: string) => [...imports.values()].flatMap((kind, index) => (kind === wanted ? [index] : []))
    const descriptor = create(wkt.FileDescriptorProtoSchema, {
      name,
      ...(file.package !== '' && { package: file.package }),
      ...(file.syntax !== undefined && { syntax: file.syntax }),
      dependency: [...imports.keys()],
      publicDependency: indexes('public'),
      weakDependency: indexes('weak'),
      messageType: file.messages.map(message => this.#message(message, scope)),
      enumType: file.enums.map(node => this.#enum(node, scope)),
      extension: this.#extensions(file, scope),
      service: file.services.map(service => this.#service(service, scope)),
      ...this.#options(wkt.FileOptionsSchema, file.options, scope),
    })
    return { descriptor, used: this.#used }
  }

  #options<Type extends DescMessage>(
    type: Type,
    options: OptionNode[],
    scope: NameScope,
  ): { options?: MessageShape<Type> } {
    if (options.length === 0) return {}
    const bytes = this.#binaryOptions.encode(type.typeName, options, scope)
    return bytes.length === 0 ? {} : { options: fromBinary(type, bytes) }
  }

  #use(name: string, scope: NameScope): ProtoType {
    const type = this.#symbols.type(name, scope)
    this.#used.add(type.file)
    return type
  }

  #message(message: MessageNode, outer: NameScope): wkt.DescriptorProto {
    const scope = enter(outer, message.name)
    const fields = allFields(message)
    checkFields(fields, scope)
    const implied = fields.flatMap(field => (field.mapKey === undefined ? (field.group ?? []) : entryMessage(field)))
    const oneofs = message.oneofs.filter(oneof => oneof.fields.length > 0)
    // As in Confluent's descriptors, oneofs and extension ranges always have options.
    const oneofDecl = oneofs.map(({ name, options }) => ({
      name,
      options: {},
      ...this.#options(wkt.OneofOptionsSchema, options, scope),
    }))
    const inOneofs = oneofs.flatMap((oneof, oneofIndex) =>
      oneof.fields.map(field => Object.assign(this.#field(field, scope), { oneofIndex, label: LABELS.optional })),
    )
    const names = new Set([...fields, ...oneofs].map(({ name }) => name))
    const others = message.fields.map(field => {
      const result = this.#field(field, scope)
      if (!this.#isProto3 || field.label !== 'optional') return result
      // In proto3, each optional field gets its own synthetic oneof. Find an unused name for it.
      let name = `_${field.name}`
      while (names.has(name)) name = `X${name}`
      return Object.assign(result, { proto3Optional: true, oneofIndex: oneofDecl.push({ name, options: {} }) - 1 })
    })
    return create(wkt.DescriptorProtoSchema, {
      name: message.name,
      field: [...inOneofs, ...others],
      oneofDecl,
      nestedType: [...message.messages, ...implied].map(inner => this.#message(inner, scope)),
      enumType: message.enums.map(node => this.#enum(node, scope)),
      extension: this.#extensions(message, scope),
      extensionRange: message.extensionRanges.flatMap(({ ranges, options }) =>
        ranges.map(({ start, end = start }) => ({
          start,
          end: end + 1,
          options: {},
          ...this.#options(wkt.ExtensionRangeOptionsSchema, options, scope),
        })),
      ),
      ...reserved(message.reserved, 1),
      ...this.#options(wkt.MessageOptionsSchema, message.options, scope),
    })
  }

  #field(field: FieldNode, scope: NameScope): wkt.FieldDescriptorProto {
    const { MESSAGE, ENUM, GROUP } = wkt.FieldDescriptorProto_Type
    const { name, number, options } = field
    const result = create(wkt.FieldDescriptorProtoSchema, {
      name,
      number,
      ...this.#options(wkt.FieldOptionsSchema, options, scope),
    })
    if (field.label !== undefined) result.label = LABELS[field.label]
    if (field.mapKey !== undefined) {
      result.label = LABELS.repeated
      result.type = MESSAGE
      result.typeName = `${scope.fullName}.${entryMessage(field).name}`
    } else if (SCALARS.has(field.type)) {
      result.type = SCALARS.get(field.type) as number
    } else {
      const type = this.#use(field.type, scope)
      result.type = type.enum !== undefined ? ENUM : field.group === undefined ? MESSAGE : GROUP
      result.typeName = type.scope.fullName
    }
    const jsonName = optionText(options, 'json_name')
    if (jsonName !== undefined) result.jsonName = jsonName
    const text = optionText(options, 'default')
    if (text !== undefined) result.defaultValue = defaultValue(field.type, text)
    return result
  }

  #extensions(container: Container, scope: NameScope): wkt.FieldDescriptorProto[] {
    return container.extends.flatMap(({ target, fields }) =>
      fields.map(field =>
        Object.assign(this.#field(field, scope), { extendee: this.#use(target, scope).scope.fullName }),
      ),
    )
  }

  #enum(node: Enum, scope: NameScope): MessageInitShape<typeof wkt.EnumDescriptorProtoSchema> {
    if (node.values.length === 0) throw new FormatError(`The enum ${node.name} has no values`)
    return {
      name: node.name,
      value: node.values.map(({ name, number, options }) => ({
        name,
        number,
        ...this.#options(wkt.EnumValueOptionsSchema, options, scope),
      })),
      ...reserved(node.reserved, 0),
      ...this.#options(wkt.EnumOptionsSchema, node.options, scope),
    }
  }

  #service(service: Service, scope: NameScope): MessageInitShape<typeof wkt.ServiceDescriptorProtoSchema> {
    const method = service.methods.map(({ name, input, output, options }) => ({
      name,
      inputType: this.#use(input.type, scope).scope.fullName,
      outputType: this.#use(output.type, scope).scope.fullName,
      clientStreaming: input.stream,
      serverStreaming: output.stream,
      ...this.#options(wkt.MethodOptionsSchema, options, scope),
    }))
    return { name: service.name, method, ...this.#options(wkt.ServiceOptionsSchema, service.options, scope) }
  }
}

function defaultValue(type: string, text: string): string {
  if (type === 'string') return text
  if (type === 'bytes') return escapeBytes(text)
  const isFloat = type === 'float' || type === 'double'
  if (isFloat && Object.is(parseDouble(text), -0)) return '-0'
  return isFloat && text === '-nan' ? 'nan' : String(parseInteger(text) ?? text)
}

/**
 * Converts `reserved` statements. `excess` is added to the end of each range. It is 1 for messages, whose descriptors
 * have exclusive ends, and 0 for enums.
 */
function reserved(statements: readonly Reserved[], excess: number) {
  const items = statements.flat()
  const ranges = items.filter(item => typeof item !== 'string')
  return {
    reservedName: items.filter(item => typeof item === 'string'),
    reservedRange: ranges.map(({ start, end = start }) => ({ start, end: end + excess })),
  }
}

/** Refuses invalid and duplicate fields. Confluent registers such schemas, but no library can use them. */
function checkFields(fields: readonly FieldNode[], scope: NameScope): void {
  const taken = new Set<string | number>()
  for (const { name, number } of fields) {
    const invalid = (problem: string) => new FormatError(`The field ${scope.fullName.slice(1)}.${name} ${problem}`)
    if (number < 1 || number > FIELD_NUMBER_MAX) throw invalid(`needs a number from 1 to ${FIELD_NUMBER_MAX}`)
    if (taken.has(name) || taken.has(number)) throw invalid('has the name or number of another field')
    taken.add(name).add(number)
  }
}

const IMPORT_DEPTH_MAX = 500

/** Builds a type registry with the Protobuf library, which resolves each field's presence and encoding. */
export function runtimeTypes(symbols: Symbols): Registry {
  const builder = new DescriptorBuilder(symbols)
  const seen = new Set<ProtoFile>()
  const descriptors: FileDescriptorProto[] = []
  const add = (file: ProtoFile | undefined, depth: number) => {
    if (file === undefined || seen.has(file)) return
    checkNesting(depth, IMPORT_DEPTH_MAX)
    const { descriptor, used } = builder.build(file, `file ${seen.add(file).size}`)
    for (const other of [...used, ...file.imports.map(({ path }) => symbols.importedFile(path))]) add(other, depth + 1)
    descriptors.push(Object.assign(descriptor, { dependency: [] }))
  }
  add(symbols.file, 0)
  return createFileRegistry(create(FileDescriptorSetSchema, { file: descriptors }))
}
