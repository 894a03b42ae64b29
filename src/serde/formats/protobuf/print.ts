/** Prints a file exactly as Confluent stores it. Schemas are compared as text, so even blank lines matter. */
import { budget, TEXT_LENGTH_MAX } from './limits.js'
import { escapeBytes, escapeText } from './literals.js'
import {
  type Container,
  type Enum,
  type Extend,
  type FieldNode,
  IMPORT_KINDS,
  isLiteral,
  type MessageNode,
  type OptionNode,
  type ProtoFile,
  type ProtoOptionValue,
  type Reserved,
  type RpcNode,
  rangeMax,
} from './syntax-tree.js'

/** One line of output, or a nested block of lines that is indented one level deeper. */
type Line = string | Line[]

export function printProto(file: ProtoFile): string {
  const imports = IMPORT_KINDS.flatMap(kind => file.imports.filter(entry => entry.kind === kind))
  const sections = [
    imports.map(({ kind, path }) => `import ${kind === 'plain' ? '' : `${kind} `}"${escapeText(path)}";`),
    optionStatements(file.options),
    types(file),
    file.extends.flatMap(extend),
    file.services.flatMap(({ name, options, methods }) =>
      block(`service ${name}`, optionStatements(options), methods.flatMap(method)),
    ),
  ]
  return render([
    ...(file.syntax === undefined ? [] : [`syntax = "${file.syntax}";`]),
    ...(file.package === '' ? [] : [`package ${file.package};`]),
    ...sections.flatMap(section => (section.length === 0 ? [] : ['', ...section])),
  ])
}

export function printValue(item: ProtoOptionValue): string {
  return render(value('', item, ''))
}

function render(root: Line[]): string {
  const spend = budget(TEXT_LENGTH_MAX, 'The schema', 'characters')
  const parts: string[] = []
  const add = (lines: Line[], indent: string) => {
    for (const line of lines) {
      if (typeof line === 'string') {
        spend(indent.length + line.length)
        parts.push(`${indent}${line}\n`)
      } else add(line, `${indent}  `)
    }
  }
  add(root, '')
  return parts.join('')
}

/** Prints a block in braces. The blank line between two sections is indented like the braces. */
function block(head: string, ...sections: Line[][]): Line[] {
  const body = sections.flatMap((section): Line[] => (section.length === 0 ? [] : ['', section])).slice(1)
  return body.length === 0 ? [`${head} {}`] : [`${head} {`, ...body, '}']
}

function types({ messages, enums }: Container): Line[] {
  return [...messages.flatMap(message), ...enums.flatMap(enumeration)]
}

function message(node: MessageNode): Line[] {
  const max = rangeMax(node)
  return block(
    `message ${node.name}`,
    reserved(node.reserved, max),
    optionStatements(node.options),
    fields(node.fields),
    node.oneofs.flatMap(oneof =>
      block(`oneof ${oneof.name}`, optionStatements(oneof.options), fields(oneof.fields), groups(oneof.fields)),
    ),
    groups(node.fields),
    node.extensionRanges.flatMap(({ ranges, options }) => statement(`extensions ${rangeList(ranges, max)}`, options)),
    node.extends.flatMap(extend),
    types(node),
  )
}

function enumeration(node: Enum): Line[] {
  return block(`enum ${node.name}`, [
    ...reserved(node.reserved, rangeMax(node)),
    ...optionStatements(node.options),
    ...node.values.flatMap(({ name, number, options }) => statement(`${name} = ${number}`, options)),
  ])
}

function extend(node: Extend): Line[] {
  return block(`extend ${node.target}`, fields(node.fields))
}

function method({ name, input, output, options }: RpcNode): Line[] {
  const parameter = ({ stream, type }: RpcNode['input']) => `(${stream ? 'stream ' : ''}${type})`
  const head = `rpc ${name} ${parameter(input)} returns ${parameter(output)}`
  return options.length === 0 ? [`${head};`] : [`${head} {`, optionStatements(options), '};']
}

function declaration({ label, number }: FieldNode, typeAndName: string): string {
  return `${label === undefined ? '' : `${label} `}${typeAndName} = ${number}`
}

function fields(all: readonly FieldNode[]): Line[] {
  return all.flatMap(field => {
    if (field.group !== undefined) return []
    const type = field.mapKey === undefined ? field.type : `map<${field.mapKey}, ${field.type}>`
    const options = type === 'bytes' ? field.options.map(withEscapedDefault) : field.options
    return statement(declaration(field, `${type} ${field.name}`), options)
  })
}

function withEscapedDefault(option: OptionNode): OptionNode {
  if (option.custom || option.name !== 'default' || !isLiteral(option.value)) return option
  return { ...option, value: { text: `"${escapeBytes(option.value.text)}"`, quoted: false } }
}

function groups(all: readonly FieldNode[]): Line[] {
  return all.flatMap(field =>
    field.group === undefined ? [] : block(declaration(field, `group ${field.group.name}`), fields(field.group.fields)),
  )
}

function reserved(statements: readonly Reserved[], max: number): string[] {
  return statements.map(items => `reserved ${rangeList(items, max)};`)
}

function rangeList(items: Reserved, max: number): string {
  const texts = items.map(item => {
    if (typeof item === 'string') return `"${escapeText(item)}"`
    return item.end === undefined ? item.start : `${item.start} to ${item.end < max ? item.end : 'max'}`
  })
  return texts.join(', ')
}

function optionStatements(options: readonly OptionNode[]): Line[] {
  return options.flatMap(entry => option('option ', entry, ';'))
}

function statement(head: string, options: readonly OptionNode[]): Line[] {
  return options.length === 0 ? [`${head};`] : brackets(`${head} `, options, ';', option)
}

/** Prints an item as lines. `before` is a prefix for the first line, and `after` is a suffix for the last. */
type Layout<T> = (before: string, item: T, after: string) => Line[]

function withCommas<T>(items: readonly T[], layout: Layout<T>): Line[] {
  return items.flatMap((item, index) => layout('', item, index < items.length - 1 ? ',' : ''))
}

/** Prints items in square brackets: a single item inline, and several items on separate lines. */
function brackets<T>(before: string, items: readonly T[], after: string, layout: Layout<T>): Line[] {
  if (items.length === 1) return layout(`${before}[`, items[0]!, `]${after}`)
  return [`${before}[`, withCommas(items, layout), `]${after}`]
}

function option(before: string, entry: OptionNode, after: string): Line[] {
  const head = `${before}${[entry.custom ? `(${entry.name})` : entry.name, ...entry.path].join('.')} = `
  return Array.isArray(entry.value) ? brackets(head, entry.value, after, value) : value(head, entry.value, after)
}

function value(before: string, item: ProtoOptionValue, after: string): Line[] {
  if (isLiteral(item)) return [`${before}${item.quoted ? `"${escapeText(item.text)}"` : item.text}${after}`]
  if (Array.isArray(item)) return [`${before}[`, withCommas(item, value), `]${after}`]
  return [`${before}{`, withCommas([...item], (_, [key, inner], comma) => value(`${key}: `, inner, comma)), `}${after}`]
}
