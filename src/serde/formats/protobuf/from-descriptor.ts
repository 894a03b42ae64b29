/** Turns a FileDescriptorProto into a syntax tree. Most serializers register their schemas in that form. */
import { type DescMessage, type MessageShape, ScalarType, toBinary } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { groupBy } from '../../../base/lists.js'
import { FormatError } from '../format.js'
import { checkNesting, NAME_LENGTH_MAX } from './limits.js'
import { textOf, unescapeBytes } from './literals.js'
import {
  type Enum,
  type Extend,
  type FieldNode,
  type MessageNode,
  type OptionNode,
  type ProtoFile,
  type RangeNode,
  type Service,
  standardOption,
} from './syntax-tree.js'

/** Decodes a message such as `google.protobuf.FieldOptions`. */
export type DecodeOptions = (typeName: string, bytes: Uint8Array) => OptionNode[]

/** Builds the syntax tree. Without `decode`, only the options `map_entry`, `default` and `json_name` are kept. */
export function fromDescriptor(descriptor: wkt.FileDescriptorProto, decode?: DecodeOptions): ProtoFile {
  return new TreeBuilder(descriptor, decode).file()
}

class TreeBuilder {
  readonly #file: wkt.FileDescriptorProto
  readonly #decode: DecodeOptions | undefined

  constructor(file: wkt.FileDescriptorProto, decode: DecodeOptions | undefined) {
    this.#file = file
    this.#decode = decode
  }

  file(): ProtoFile {
    const file = this.#file
    const kinds = new Map<number, 'weak' | 'public'>(file.weakDependency.map(index => [index, 'weak']))
    for (const index of file.publicDependency) kinds.set(index, 'public')
    return {
      syntax: file.syntax === 'proto2' || file.syntax === 'proto3' ? file.syntax : undefined,
      package: file.package === '' ? '' : word(file.package),
      imports: file.dependency.map((path, index) => ({ path, kind: kinds.get(index) ?? 'plain' })),
      options: this.#options(wkt.FileOptionsSchema, file.options),
      messages: file.messageType.map(message => this.#message(message, 1)),
      enums: file.enumType.map(node => this.#enum(node)),
      extends: this.#extends(file.extension),
      services: file.service.map(service => this.#service(service)),
    }
  }

  #options<Type extends DescMessage>(type: Type, options: MessageShape<Type> | undefined): OptionNode[] {
    if (options === undefined) return []
    if (this.#decode !== undefined) return this.#decode(type.typeName, toBinary(type, options))
    return 'mapEntry' in options && options.mapEntry === true ? [standardOption('map_entry', 'true')] : []
  }

  #message(node: wkt.DescriptorProto, depth: number): MessageNode {
    checkNesting(depth)
    const nested = new Map(node.nestedType.map(inner => [inner.name, this.#message(inner, depth + 1)]))
    if (nested.size < node.nestedType.length) throw new FormatError(`Two messages in ${word(node.name)} have one name`)
    const fields: FieldNode[] = []
    const oneofs = node.oneofDecl.map(({ name, options }) => ({
      name: word(name),
      fields: [] as FieldNode[],
      options: this.#options(wkt.OneofOptionsSchema, options),
    }))
    for (const each of node.field) {
      const plain = this.#field(each)
      const field = each.type === wkt.FieldDescriptorProto_Type.GROUP ? asGroup(plain, nested) : plain
      if (!Object.hasOwn(each, 'oneofIndex') || each.proto3Optional) fields.push(field)
      else if (each.oneofIndex in oneofs) oneofs[each.oneofIndex]!.fields.push({ ...field, label: undefined })
      else throw new FormatError(`The oneof of the field ${field.name} does not exist`)
    }
    return {
      name: word(node.name),
      fields,
      oneofs: oneofs.filter(oneof => oneof.fields.length > 0),
      reserved: [...node.reservedRange.map(({ start, end }) => range(start, end - 1)), ...node.reservedName].map(
        item => [item],
      ),
      extensionRanges: node.extensionRange.map(({ start, end, options }) => ({
        ranges: [range(start, end - 1)],
        options: this.#options(wkt.ExtensionRangeOptionsSchema, options),
      })),
      options: this.#options(wkt.MessageOptionsSchema, node.options),
      messages: [...nested.values()],
      enums: node.enumType.map(inner => this.#enum(inner)),
      extends: this.#extends(node.extension),
    }
  }

  #field(node: wkt.FieldDescriptorProto): FieldNode {
    const type = word(node.typeName || (ScalarType[node.type]?.toLowerCase() ?? ''))
    const options = this.#options(wkt.FieldOptionsSchema, node.options)
    if (Object.hasOwn(node, 'defaultValue') && this.#file.syntax !== 'proto3') {
      const text = type === 'bytes' ? textOf(unescapeBytes(node.defaultValue)) : node.defaultValue
      const quoted = type === 'bytes' || type === 'string'
      options.push(standardOption('default', quoted ? text : word(text.replace('+', '')), quoted))
    }
    if (Object.hasOwn(node, 'jsonName')) options.push(standardOption('json_name', node.jsonName, true))
    return { label: this.#label(node), type, name: word(node.name), number: node.number, options }
  }

  #label({ label, proto3Optional }: wkt.FieldDescriptorProto): FieldNode['label'] {
    if (label === wkt.FieldDescriptorProto_Label.REPEATED) return 'repeated'
    if (this.#file.syntax === 'proto3') return proto3Optional ? 'optional' : undefined
    return label === wkt.FieldDescriptorProto_Label.REQUIRED ? 'required' : 'optional'
  }

  #extends(extensions: readonly wkt.FieldDescriptorProto[]): Extend[] {
    return [...groupBy(extensions, ({ extendee }) => word(extendee))].map(([target, fields]) => ({
      target,
      fields: fields.map(field => this.#field(field)),
    }))
  }

  #enum(node: wkt.EnumDescriptorProto): Enum {
    return {
      name: word(node.name),
      values: node.value.map(({ name, number, options }) => ({
        name: word(name),
        number,
        options: this.#options(wkt.EnumValueOptionsSchema, options),
      })),
      reserved: [...node.reservedRange.map(({ start, end }) => range(start, end)), ...node.reservedName].map(item => [
        item,
      ]),
      options: this.#options(wkt.EnumOptionsSchema, node.options),
    }
  }

  #service(node: wkt.ServiceDescriptorProto): Service {
    const methods = node.method.map(method => ({
      name: word(method.name),
      input: { type: word(method.inputType), stream: method.clientStreaming },
      output: { type: word(method.outputType), stream: method.serverStreaming },
      options: this.#options(wkt.MethodOptionsSchema, method.options),
    }))
    return { name: word(node.name), methods, options: this.#options(wkt.ServiceOptionsSchema, node.options) }
  }
}

/** Turns a field and its nested message into a proto2 group, if the message has only plain fields. */
function asGroup(field: FieldNode, nested: Map<string, MessageNode>): FieldNode {
  const group = nested.get(field.type.split('.').at(-1)!)
  if (group === undefined) return field
  const { name, fields, ...others } = group
  if (Object.values(others).some(list => list.length > 0) || fields.some(inner => inner.group !== undefined))
    return field
  nested.delete(name)
  return { ...field, type: name, group }
}

/** Validates a name from the descriptor. Names are printed unquoted, so a bad one could corrupt the .proto text. */
function word(name: string): string {
  if (name.length <= NAME_LENGTH_MAX && /^[\w.-]+$/.test(name)) return name
  throw new FormatError(`The descriptor has the invalid name ${JSON.stringify(name.slice(0, 100))}`)
}

function range(start: number, end: number): RangeNode {
  return start === end ? { start } : { start, end }
}
