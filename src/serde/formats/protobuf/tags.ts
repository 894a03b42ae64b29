/** Inline tags: `tags` in the options `confluent.message_meta` and `confluent.field_meta`. */

import { groupBy } from '../../../base/lists.js'
import { FormatError, type TagChange } from '../format.js'
import { budget, type Spend, TOKENS_MAX } from './limits.js'
import { printValue } from './print.js'
import {
  type Aggregate,
  allFields,
  type FieldNode,
  isLiteral,
  listOf,
  type MessageNode,
  type OptionNode,
  type ProtoFile,
  type ProtoOptionValue,
  wholeValue,
} from './syntax-tree.js'

export function withTags(original: ProtoFile, changes: readonly TagChange[]): ProtoFile {
  const file = structuredClone(original)
  const spend = budget(10 * TOKENS_MAX, 'The change of tags', 'steps')
  for (const [node, same] of groupBy(changes, change => find(file, change, spend))) {
    const { name, meta, tags, others } = metaOf(node)
    for (const tag of same.flatMap(change => change.add)) tags.add(tag)
    for (const tag of same.flatMap(change => change.remove)) tags.delete(tag)
    const literals = [...tags].map(text => ({ text, quoted: true }))
    if (tags.size === 0) meta.delete('tags')
    else meta.set('tags', literals)
    node.options = others
    if (meta.size > 0) node.options.push({ name, custom: true, path: [], value: meta })
  }
  return file
}

export function inlineTags(messages: readonly MessageNode[], prefix = ''): TagChange[] {
  const tagged = (node: MessageNode | FieldNode, entityType: TagChange['entityType'], entityPath: string) => {
    const add = [...metaOf(node).tags]
    return add.length === 0 ? [] : [{ entityType, entityPath, add, remove: [] }]
  }
  return messages.flatMap(message => {
    const path = prefix + message.name
    const fields = [...message.oneofs.flatMap(oneof => oneof.fields), ...message.fields]
    return [
      ...tagged(message, 'sr_record', path),
      ...fields.flatMap(field => tagged(field, 'sr_field', `${path}.${field.name}`)),
      ...inlineTags(message.messages, `${path}.`),
    ]
  })
}

function metaOf(node: MessageNode | FieldNode) {
  const name = 'number' in node ? 'confluent.field_meta' : 'confluent.message_meta'
  const isMeta = (option: OptionNode) => option.custom && option.name.replace(/^\./, '') === name
  const value = mergeValues(node.options.filter(isMeta).map(wholeValue))
  const meta: Aggregate = value instanceof Map ? value : new Map()
  const tags = new Set(listOf(meta.get('tags')).flatMap(tag => (isLiteral(tag) ? [tag.text] : [])))
  return { name, meta, tags, others: node.options.filter(option => !isMeta(option)) }
}

/** Merges option values. Aggregates are joined, with a list for each repeated key. Otherwise the last value wins. */
function mergeValues(values: readonly ProtoOptionValue[]): ProtoOptionValue {
  if (values.length === 1 || !values.every(value => value instanceof Map)) return values.at(-1)!
  const merged: Aggregate = new Map()
  const entries = values.flatMap(value => [...value])
  for (const [key, same] of groupBy(entries, ([name]) => name)) {
    const items = same.flatMap(([, value]) => listOf(value))
    merged.set(key, same.length === 1 ? same[0]![1] : [...groupBy(items, printValue).values()].map(equal => equal[0]!))
  }
  return merged
}

/** Finds the message or field to change. A path omits the package, and may include the oneof of a field. */
function find(file: ProtoFile, { entityPath, entityType }: TagChange, spend: Spend): MessageNode | FieldNode {
  const named = <T extends { name: string }>(nodes: readonly T[], name: string) => {
    spend(nodes.length)
    return nodes.find(node => node.name === name)
  }
  const missing = (kind: string, name: string) =>
    new FormatError(`No matching ${kind} with name '${name}' found in the schema`)
  const path = entityPath.replace(/^\./, '').split('.')
  const fieldName = entityType === 'sr_field' ? path.pop() : undefined
  let message: MessageNode | undefined
  let fields: FieldNode[] = []
  for (const [index, name] of path.entries()) {
    const inner = named((message ?? file).messages, name)
    if (inner === undefined && (fieldName === undefined || index < path.length - 1)) throw missing('Message', name)
    fields = inner === undefined ? (named(message?.oneofs ?? [], name)?.fields ?? []) : allFields(inner)
    spend(fields.length)
    message = inner
  }
  if (fieldName === undefined) return message!
  const field = named(fields, fieldName)
  if (field === undefined || field.group !== undefined) throw missing('Field', fieldName)
  return field
}
