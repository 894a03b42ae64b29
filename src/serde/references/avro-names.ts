/** Finds the Avro types that a file uses but does not define. Avro has no imports, so it scans nearby `.avsc` files. */

import { basename, dirname } from 'node:path'
import { PRIMITIVES } from '../formats/avro/types.js'
import { FormatError } from '../formats/format.js'
import { type Json, memberOf, printJson, textOf } from '../formats/json-text.js'
import {
  type FindUses,
  type JsonFile,
  jsonIn,
  packageRoot,
  type SchemaSource,
  type SourceFiles,
  type Use,
} from './sources.js'

const NAMED_KINDS = ['record', 'error', 'enum', 'fixed']

interface Names {
  /** The full names of the types that the file defines. */
  readonly defined: Set<string>
  /** The full name of the file's top-level type. Undefined for a union or another unnamed type. */
  readonly top: string | undefined
  /** For each name that the file uses, the full names that it may mean. */
  readonly used: (readonly string[])[]
}

export function avroNames(root: SchemaSource, importPaths: readonly string[], files: SourceFiles): FindUses {
  /** Maps each type found so far to its defining file, so that no type is loaded from two files. */
  const known = new Map<string, Use>()
  const namespace = findNames(jsonIn(root)).top?.replace(/\.?[^.]*$/, '') ?? ''
  const folders = [...new Set([...importPaths, dirname(root.path), ...packageRoot(dirname(root.path), namespace)])]
  const parsed = new Map<SchemaSource, Names>()

  const search = async (name: string, user: SchemaSource): Promise<Use | undefined> => {
    let nested: SchemaSource | undefined
    for (const folder of folders) {
      for await (const level of files.below(folder, '.avsc')) {
        for (const { source, json } of level) if (!parsed.has(source)) parsed.set(source, findNames(json))
        const having = level.filter(({ source }) => source !== user && parsed.get(source)!.defined.has(name))
        const own = having.filter(({ source }) => parsed.get(source)!.top === name)
        if (own.length > 0) return { name, source: chosen(name, own, user) }
        nested ??= having.find(({ source }) => source !== root)?.source
      }
    }
    return nested && { name: parsed.get(nested)!.top ?? name, source: nested }
  }

  return async file => {
    const { defined, used } = findNames(jsonIn(file))
    const uses = new Set<Use>()
    for (const names of used.filter(names => !names.some(name => defined.has(name)))) {
      let use = names.map(name => known.get(name)).find(Boolean)
      for (const name of names) use ??= await search(name, file)
      if (use === undefined) {
        const problem = `no valid .avsc file in ${folders.join(', ')} defines the type ${names[0]}`
        const remedy = 'correct the name, or add its folder to the import paths'
        throw new FormatError(`${file.path}: ${problem}; ${remedy}${files.describeSkipped()}`)
      }
      for (const name of parsed.get(use.source)!.defined) if (!known.has(name)) known.set(name, use)
      uses.add(use)
    }
    return [...uses]
  }
}

/** Chooses among files that define a type, and prefers one named after it. Throws if the choice is ambiguous. */
function chosen(name: string, found: readonly JsonFile[], user: SchemaSource): SchemaSource {
  const fileNames = [name, name.slice(name.lastIndexOf('.') + 1)].map(one => `${one.toLowerCase()}.avsc`)
  const named = found.filter(({ source }) => fileNames.includes(basename(source.path).toLowerCase()))
  const [first, ...others] = named.length > 0 ? named : found
  const other = others.find(({ json }) => printJson(json) !== printJson(first!.json))
  if (other === undefined) return first!.source
  throw new FormatError(`${user.path}: ${first!.source.path} and ${other.source.path} define ${name} differently`)
}

function findNames(root: Json): Names {
  const defined = new Set<string>()
  const used: string[][] = []
  const qualified = (name: string, namespace: string) =>
    name.includes('.') || namespace === '' ? name.replace(/^\./, '') : `${namespace}.${name}`
  /** Collects the names that a type defines and uses. Returns its full name if it is a named type. */
  const visit = (json: Json | undefined, namespace: string): string | undefined => {
    if (Array.isArray(json)) for (const branch of json) visit(branch, namespace)
    const kind = typeof json === 'string' ? json : textOf(json, 'type')
    if (kind === undefined || PRIMITIVES.some(primitive => primitive === kind)) return undefined
    if (kind === 'array' || kind === 'map') visit(memberOf(json, kind === 'map' ? 'values' : 'items'), namespace)
    else if (!NAMED_KINDS.includes(kind)) used.push([...new Set([qualified(kind, namespace), kind])])
    if (!NAMED_KINDS.includes(kind)) return undefined
    const name = qualified(textOf(json, 'name') ?? '', textOf(json, 'namespace') ?? namespace)
    defined.add(name)
    const fields = memberOf(json, 'fields')
    for (const field of Array.isArray(fields) ? fields : []) {
      visit(memberOf(field, 'type'), name.replace(/\.?[^.]*$/, ''))
    }
    return name
  }
  return { top: visit(root, ''), defined, used }
}
