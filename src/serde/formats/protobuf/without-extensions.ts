/** Implements `format=ignore_extensions`: removes extensions, and all custom options except Confluent's. */
import type { Container, FieldNode, MessageNode, OptionNode, ProtoFile } from './syntax-tree.js'

export function withoutExtensions(file: ProtoFile): ProtoFile {
  const services = file.services.map(service => ({ ...plain(service), methods: service.methods.map(plain) }))
  return { ...container(file), services }
}

function plain<T extends { options: OptionNode[] }>(node: T): T {
  return { ...node, options: node.options.filter(({ custom, name }) => !custom || name.startsWith('confluent.')) }
}

function container<T extends Container>(node: T): T {
  const enums = node.enums.map(each => ({ ...plain(each), values: each.values.map(plain) }))
  return { ...plain(node), messages: node.messages.map(message), enums, extends: [] }
}

function message(node: MessageNode): MessageNode {
  const oneofs = node.oneofs.map(oneof => ({ ...plain(oneof), fields: oneof.fields.map(field) }))
  return { ...container(node), fields: node.fields.map(field), oneofs, extensionRanges: [] }
}

function field(node: FieldNode): FieldNode {
  return node.group === undefined ? plain(node) : { ...node, group: message(node.group) }
}
