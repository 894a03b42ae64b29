/** The syntax tree of a .proto file. It drops comments, but keeps order and spelling for the stored text. */
import { ScalarType } from '@bufbuild/protobuf'

export const FIELD_NUMBER_MAX = 536_870_911

export interface ProtoFile extends Container {
  syntax: 'proto2' | 'proto3' | undefined
  package: string
  imports: Import[]
  services: Service[]
}

export const IMPORT_KINDS = ['plain', 'public', 'weak'] as const

export interface Import {
  kind: (typeof IMPORT_KINDS)[number]
  path: string
}

/** The declarations that both a file and a message can contain. */
export interface Container {
  options: OptionNode[]
  messages: MessageNode[]
  enums: Enum[]
  extends: Extend[]
}

export interface MessageNode extends Container {
  name: string
  /** The fields that are not part of a oneof. */
  fields: FieldNode[]
  oneofs: Oneof[]
  reserved: Reserved[]
  extensionRanges: { ranges: RangeNode[]; options: OptionNode[] }[]
}

export interface FieldNode {
  label: 'optional' | 'required' | 'repeated' | undefined
  /** The name of the field's type. For a map, it is the type of the values. */
  type: string
  name: string
  number: number
  /** The options of the field, including `default` and `json_name`. */
  options: OptionNode[]
  mapKey?: string
  group?: MessageNode
}

export interface Oneof {
  name: string
  fields: FieldNode[]
  options: OptionNode[]
}

export interface Extend {
  target: string
  fields: FieldNode[]
}

/** A range of numbers with an inclusive end. A single number has no `end`. */
export interface RangeNode {
  start: number
  end?: number
}

/** The numbers and names of one `reserved` statement. */
export type Reserved = (RangeNode | string)[]

export interface Enum {
  name: string
  values: { name: string; number: number; options: OptionNode[] }[]
  reserved: Reserved[]
  options: OptionNode[]
}

export interface Service {
  name: string
  methods: RpcNode[]
  options: OptionNode[]
}

export interface RpcNode {
  name: string
  input: { type: string; stream: boolean }
  output: { type: string; stream: boolean }
  options: OptionNode[]
}

/** An option. For example, `(a.b).c.(d) = 1` is custom, with the name `a.b` and the path `c`, `(d)`. */
export interface OptionNode {
  name: string
  custom: boolean
  path: readonly string[]
  value: ProtoOptionValue
}

export type ProtoOptionValue = Literal | ProtoOptionValue[] | Aggregate
/** An option value in braces, by field name. The name of an extension is in square brackets. */
export type Aggregate = Map<string, ProtoOptionValue>

/** A literal. `text` is the content of a string (see `literals.ts`), or the source text of a number or identifier. */
export interface Literal {
  text: string
  quoted: boolean
}

export const SCALARS: ReadonlyMap<string, ScalarType> = new Map(
  Object.entries(ScalarType).flatMap(([name, type]) => (typeof type === 'number' ? [[name.toLowerCase(), type]] : [])),
)

export function isMapKey(type: string): boolean {
  return SCALARS.has(type) && !['bytes', 'float', 'double'].includes(type)
}

export function emptyContainer(): Container {
  return { options: [], messages: [], enums: [], extends: [] }
}

export function emptyMessage(name: string): MessageNode {
  return { name, fields: [], oneofs: [], reserved: [], extensionRanges: [], ...emptyContainer() }
}

export function allFields(message: MessageNode): FieldNode[] {
  return [...message.fields, ...message.oneofs.flatMap(oneof => oneof.fields)]
}

/** The number for which `max` stands in the ranges of a message or an enum. */
export function rangeMax(node: MessageNode | Enum): number {
  if ('values' in node) return 2 ** 31 - 1
  return optionText(node.options, 'message_set_wire_format') === 'true' ? 2 ** 31 - 2 : FIELD_NUMBER_MAX
}

export function isLiteral(value: ProtoOptionValue): value is Literal {
  return 'text' in value
}

export function listOf(value: ProtoOptionValue | undefined): ProtoOptionValue[] {
  if (value === undefined) return []
  return Array.isArray(value) ? value : [value]
}

export function standardOption(name: string, text: string, quoted = false): OptionNode {
  return { name, custom: false, path: [], value: { text, quoted } }
}

export function optionText(options: readonly OptionNode[], name: string): string | undefined {
  const value = options.findLast(option => !option.custom && option.name === name)?.value
  return value !== undefined && isLiteral(value) ? value.text : undefined
}

/** Turns `(a).b.c = 1` into the value of `(a) = { b: { c: 1 } }`. */
export function wholeValue(option: OptionNode): ProtoOptionValue {
  // Outside braces, protoc reads -0 as an integer, so even a floating-point option loses the sign.
  const isZero = isLiteral(option.value) && !option.value.quoted && /^-0x?0*$/i.test(option.value.text)
  return option.path.reduceRight<ProtoOptionValue>(
    (value, part) => new Map([[part.startsWith('(') ? `[${part.slice(1, -1)}]` : part, value]]),
    isZero ? { text: '0', quoted: false } : option.value,
  )
}

/** The message that stands for one entry of a map field, named as protoc names it. */
export function entryMessage({ name, type, mapKey }: FieldNode): MessageNode {
  return {
    ...emptyMessage(`${name.replace(/(?:_+|^)(.?)/g, (_, first: string) => first.toUpperCase())}Entry`),
    options: [standardOption('map_entry', 'true')],
    fields: [
      { label: undefined, type: mapKey!, name: 'key', number: 1, options: [] },
      { label: undefined, type, name: 'value', number: 2, options: [] },
    ],
  }
}
