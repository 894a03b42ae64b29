/** The names that a schema can use: its own, those of its references, and those of the built-in files. */

import { FormatError } from '../format.js'
import { builtInFiles } from './built-ins.js'
import { checkNesting, NAME_LENGTH_MAX, NESTING_MAX } from './limits.js'
import {
  allFields,
  type Container,
  type Enum,
  type FieldNode,
  isMapKey,
  type MessageNode,
  optionText,
  type ProtoFile,
} from './syntax-tree.js'

/** The maximum number of parts in a full name, counting both the package and the nested messages. */
const NAME_PARTS_MAX = NESTING_MAX + 16

/** A node in the tree of names: a package, a type or an extension. */
export interface NameScope {
  /** The full name with a leading dot, or the empty string for the root. */
  readonly fullName: string
  readonly parent: NameScope | undefined
  readonly depth: number
  children?: Map<string, NameScope>
  type?: ProtoType
  extension?: ProtoExtension
}

export interface ProtoType {
  readonly scope: NameScope
  readonly file: ProtoFile
  readonly message?: MessageNode
  readonly enum?: Enum
  /** The key and value types, if this message has the option `map_entry`. Descriptors express maps that way. */
  readonly entry?: { readonly key: string; readonly value: string } | undefined
}

export interface ProtoExtension {
  /** The full name, without a leading dot. */
  readonly name: string
  readonly target: string
  readonly field: FieldNode
  /** The scope in which the extension is declared. */
  readonly scope: NameScope
}

export type Files = ReadonlyMap<string, ProtoFile>

/** Returns the scope with this name inside `parent`, and creates it if necessary. */
export function enter(parent: NameScope, name: string): NameScope {
  let scope = parent
  for (const part of name === '' ? [] : name.split('.')) {
    scope.children ??= new Map()
    let child = scope.children.get(part)
    if (child === undefined) {
      child = { fullName: `${scope.fullName}.${part}`, parent: scope, depth: scope.depth + 1 }
      checkNesting(child.depth, NAME_PARTS_MAX)
      if (child.fullName.length > NAME_LENGTH_MAX) {
        throw new FormatError(`The full name of ${part} has more than ${NAME_LENGTH_MAX} characters`)
      }
      scope.children.set(part, child)
    }
    scope = child
  }
  return scope
}

export class Symbols {
  readonly root: NameScope = { fullName: '', parent: undefined, depth: 0 }
  readonly file: ProtoFile
  readonly references: Files
  readonly #extensions: ProtoExtension[] = []
  #hasBuiltIns = false

  constructor(file: ProtoFile, references: Files) {
    this.file = file
    this.references = references
    for (const each of [file, ...references.values()]) this.#add(each, each, this.scopeOf(each))
  }

  scopeOf(file: ProtoFile): NameScope {
    return enter(this.root, file.package)
  }

  importedFile(path: string): ProtoFile | undefined {
    return this.references.get(path) ?? builtInFiles().get(path)
  }

  /** Resolves a type name, or throws. As in Confluent's registry, a type needs no `import` to be found. */
  type(name: string, from: NameScope): ProtoType {
    const type = this.findType(name, from)
    if (type === undefined) throw new FormatError(`Could not resolve type: ${name}`)
    return type
  }

  findType(name: string, from: NameScope): ProtoType | undefined {
    return this.#find('type', name, from)
  }

  findExtension(name: string, from: NameScope): ProtoExtension | undefined {
    return this.#find('extension', name, from)
  }

  extensions(): readonly ProtoExtension[] {
    this.#addBuiltIns()
    return this.#extensions
  }

  #find<Kind extends 'type' | 'extension'>(kind: Kind, name: string, from: NameScope): NameScope[Kind] | undefined {
    const isAbsolute = name.startsWith('.')
    const parts = name.slice(isAbsolute ? 1 : 0).split('.')
    for (let outer: NameScope | undefined = isAbsolute ? this.root : from; outer !== undefined; outer = outer.parent) {
      if (outer.depth + parts.length > NAME_PARTS_MAX) continue
      let scope: NameScope | undefined = outer
      for (let index = 0; scope !== undefined && index < parts.length; index++)
        scope = scope.children?.get(parts[index]!)
      if (scope?.[kind] !== undefined) return scope[kind]
    }
    if (this.#hasBuiltIns) return undefined
    this.#addBuiltIns()
    return this.#find(kind, name, from)
  }

  #addBuiltIns(): void {
    if (this.#hasBuiltIns) return
    this.#hasBuiltIns = true
    for (const file of builtInFiles().values()) this.#add(file, file, this.scopeOf(file))
  }

  /** Registers the declarations of a file or message. If a name is declared twice, the first one wins. */
  #add(file: ProtoFile, container: Container, outer: NameScope): void {
    for (const message of container.messages) this.#addMessage(file, message, outer)
    for (const node of container.enums) {
      const scope = enter(outer, node.name)
      scope.type ??= { scope, file, enum: node }
    }
    for (const { target, fields } of container.extends) {
      for (const field of fields) {
        const scope = enter(outer, field.name)
        if (scope.extension !== undefined) continue
        scope.extension = { name: scope.fullName.slice(1), target, field, scope: outer }
        this.#extensions.push(scope.extension)
      }
    }
  }

  #addMessage(file: ProtoFile, message: MessageNode, outer: NameScope): void {
    const scope = enter(outer, message.name)
    scope.type ??= { scope, file, message, entry: entryOf(message) }
    this.#add(file, message, scope)
    for (const { group } of allFields(message)) if (group !== undefined) this.#addMessage(file, group, scope)
  }
}

function entryOf(message: MessageNode): ProtoType['entry'] {
  if (optionText(message.options, 'map_entry') !== 'true') return undefined
  const [key, value] = ['key', 'value'].map(name => message.fields.find(field => field.name === name)?.type)
  if (key === undefined || value === undefined || !isMapKey(key)) {
    throw new FormatError(`The map entry ${message.name} needs a value and a key that is an integer, bool or string`)
  }
  if (allFields(message).length + message.messages.length + message.enums.length > 2) {
    throw new FormatError(`The map entry ${message.name} may declare only its key and its value`)
  }
  return { key, value }
}
