/** Resolves a JSON schema's `$ref`s to files. A URL is never fetched; it must match the `$id` of a local file. */
import { dirname, join } from 'node:path'
import { unescape as percentDecoded } from 'node:querystring'
import { FormatError } from '../formats/format.js'
import { type Json, textOf } from '../formats/json-text.js'
import { type FindUses, jsonIn, type SchemaSource, type SourceFiles, type Use } from './sources.js'

const BASE = 'schema://registry/'
/** The values of these keywords are data, in which `$ref` has no meaning. */
const DATA_KEYWORDS = ['const', 'enum', 'default', 'examples']
/** The keys under these keywords are names that the user chose, not keywords. */
const NAMING_KEYWORDS = ['properties', 'patternProperties', 'definitions', '$defs', 'dependencies', 'dependentSchemas']

export function jsonRefs(root: SchemaSource, importPaths: readonly string[], files: SourceFiles): FindUses {
  const rootBase = resolveUrl(idOf(jsonIn(root)) ?? '', BASE)
  /** Maps each resolved URL to its file, to detect collisions: `a.json` and `../a.json` may give the same URL. */
  const byUrl = new Map<string, SchemaSource>()

  const withId = async (url: string, folders: readonly string[]) => {
    for (const folder of folders) {
      for await (const level of files.below(folder, '.json')) {
        const found = level.find(({ json }) => resolveUrl(idOf(json) ?? '', BASE) === url)
        if (found !== undefined) return found.source
      }
    }
    return undefined
  }

  return async file => {
    const { ids, refs } = findLinks(jsonIn(file))
    const folders = [...new Set([dirname(file.path), ...importPaths, dirname(root.path)])]
    const uses: Use[] = []
    for (const [name, url] of refs) {
      if (ids.has(url) || /^https?:\/\/json-schema\.org\//.test(url)) continue
      const paths = URL.canParse(name) ? [] : folders.map(folder => join(folder, percentDecoded(name)))
      const source = (await files.first(paths)) ?? (await withId(url, folders))
      if (source === undefined) {
        const problem = `no file in ${folders.join(', ')} has the path or the $id "${name}"`
        throw new FormatError(`${file.path}: ${problem}; add its folder to the import paths${files.describeSkipped()}`)
      }
      const other = byUrl.get(resolveUrl(name, rootBase)) ?? source
      if (other !== source) {
        throw new FormatError(`${file.path}: "${name}" stands for two files, ${other.path} and ${source.path}`)
      }
      byUrl.set(resolveUrl(name, rootBase), source)
      uses.push({ name, source })
    }
    return uses
  }
}

/** Collects a file's resolved `$id` URLs, and maps each `$ref` target to its resolved URL. */
function findLinks(root: Json): { ids: Set<string>; refs: Map<string, string> } {
  const ids = new Set<string>()
  const refs = new Map<string, string>()
  const visit = (json: Json, outer: string) => {
    if (Array.isArray(json)) for (const item of json) visit(item, outer)
    if (!(json instanceof Map)) return
    const base = resolveUrl(idOf(json) ?? '', outer)
    ids.add(base)
    const name = textOf(json, '$ref')?.split('#')[0]
    if (name) refs.set(name, resolveUrl(name, base))
    for (const [key, member] of json) {
      if (NAMING_KEYWORDS.includes(key) && member instanceof Map) visit([...member.values()], base)
      else if (!DATA_KEYWORDS.includes(key)) visit(member, base)
    }
  }
  visit(root, BASE)
  return { ids, refs }
}

function idOf(json: Json): string | undefined {
  return textOf(json, '$id') ?? textOf(json, 'id')
}

function resolveUrl(reference: string, base: string): string {
  const [name = ''] = reference.split('#')
  if (name === '') return base
  return URL.canParse(name, base) ? new URL(name, base).href : name
}
