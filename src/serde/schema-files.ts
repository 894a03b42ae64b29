/** Reads a `.proto`, `.avsc` or JSON Schema file together with the files that it uses. */
import { extname, join } from 'node:path'
import {
  FormatError,
  loadFormat,
  type ParsedSchema,
  type ResolvedReference,
  type SchemaType,
} from './formats/format.js'
import { memberOf, textOf } from './formats/json-text.js'
import { checkFolder, type FindUses, inFile, jsonIn, type SchemaSource, SourceFiles } from './references/sources.js'

export interface SchemaFileOptions {
  /** Folders in which imports and named types are searched first, like protoc's `--proto_path`. */
  readonly importPaths?: readonly string[] | undefined
  /** The format of the schema. By default, it is detected from the extension and the content of the file. */
  readonly type?: SchemaType | undefined
  /** All direct and indirect references, in dependency order. If they are given, no files are searched. */
  readonly references?: readonly ResolvedReference[] | undefined
}

export interface FileReference extends ResolvedReference {
  readonly path: string
  /** The names of this file's direct references. They come before this file in `SchemaFile.references`. */
  readonly uses: readonly string[]
}

export interface SchemaFile {
  readonly type: SchemaType
  readonly text: string
  /** All direct and indirect references, in dependency order, except for built-in Protobuf files. */
  readonly references: readonly FileReference[]
  /** The names of the direct references. */
  readonly uses: readonly string[]
  readonly schema: ParsedSchema
}

type Finder = (root: SchemaSource, importPaths: readonly string[], files: SourceFiles) => FindUses

const FINDERS: Record<SchemaType, () => Promise<Finder>> = {
  AVRO: async () => (await import('./references/avro-names.js')).avroNames,
  JSON: async () => (await import('./references/json-refs.js')).jsonRefs,
  PROTOBUF: async () => (await import('./references/proto-imports.js')).protoImports,
}
const AVRO_TYPES = ['record', 'enum', 'fixed', 'error', 'map', 'int', 'long', 'float', 'double', 'bytes']
const JSON_KEYWORDS = /^(\$(schema|id|ref|defs)|type|properties|items|enum|const|(all|any|one)Of|definitions|required)$/

/** Reads and parses a schema file. Rejects with a FormatError that starts with the path of the faulty file. */
export async function readSchemaFile(path: string, options: SchemaFileOptions = {}): Promise<SchemaFile> {
  const files = new SourceFiles()
  const root = await files.read(path)
  if (root === undefined) throw new FormatError(`${path}: there is no such file`)
  return readSource(root, files, options)
}

/** Like `readSchemaFile`, but takes the schema text. Imports are searched only if `importPaths` is set. */
export function readSchemaText(text: string, options: SchemaFileOptions = {}): Promise<SchemaFile> {
  const [folder] = options.importPaths ?? []
  const references = options.references ?? (folder === undefined ? [] : undefined)
  return readSource({ path: join(folder ?? '', 'the text'), text }, new SourceFiles(), { ...options, references })
}

async function readSource(root: SchemaSource, files: SourceFiles, options: SchemaFileOptions): Promise<SchemaFile> {
  const { importPaths = [] } = options
  for (const folder of importPaths) await checkFolder(folder)
  const type = options.type ?? detectType(root)
  const [format, finder] = await Promise.all([loadFormat(type), FINDERS[type]()])
  const references = options.references?.map(({ name, text }) => ({ name, text, path: name, uses: [] })) ?? []
  const uses = options.references ? [] : await collect(root, type, finder(root, importPaths, files), references)
  try {
    return { type, text: root.text, references, uses, schema: format.parse(root.text, { references }) }
  } catch (error) {
    // The parser does not say which file is invalid. Parse the references one by one to find it.
    for (const [index, reference] of type === 'JSON' ? [] : references.entries()) {
      inFile(reference, () => format.parse(reference.text, { references: references.slice(0, index) }))
    }
    return inFile(root, () => {
      throw error
    })
  }
}

/** Adds `root`'s transitive dependencies to `references`. Returns the names of its direct references. */
function collect(root: SchemaSource, type: SchemaType, find: FindUses, references: FileReference[]): Promise<string[]> {
  const paths = new Map<string, string>()
  const visit = async (chain: readonly SchemaSource[]): Promise<string[]> => {
    const file = chain.at(-1)!
    const found = await find(file)
    for (const { name, source } of found) {
      const earlier = paths.get(name)
      if (earlier !== undefined && earlier !== source.path) {
        throw new FormatError(`${file.path}: "${name}" stands for two files, ${earlier} and ${source.path}`)
      }
      // Cycles are an error, except among JSON schemas.
      if (chain.includes(source) && type !== 'JSON') {
        const cycle = [...chain.slice(chain.indexOf(source)), source].map(({ path }) => path)
        throw new FormatError(`${file.path}: the files use each other: ${cycle.join(' -> ')}`)
      }
      if (earlier !== undefined) continue
      paths.set(name, source.path)
      const uses = chain.includes(source) ? [] : await visit([...chain, source])
      references.push({ name, ...source, uses })
    }
    const names = new Set(found.map(({ name }) => name))
    return references.map(({ name }) => name).filter(name => names.has(name))
  }
  return visit([root])
}

function detectType(file: SchemaSource): SchemaType {
  const extension = extname(file.path).toLowerCase()
  if (extension === '.proto') return 'PROTOBUF'
  if (extension === '.avsc') return 'AVRO'
  if (extension === '.avdl') throw new FormatError(`${file.path}: convert Avro IDL to .avsc files first`)
  if (extension !== '.json' && !/^\s*[[{"]/.test(file.text)) return 'PROTOBUF'
  const json = jsonIn(file)
  if (typeof json === 'string' || Array.isArray(json)) return 'AVRO'
  if (AVRO_TYPES.includes(textOf(json, 'type') ?? '') || textOf(json, 'items') !== undefined) return 'AVRO'
  if (memberOf(json, 'logicalType') !== undefined) return 'AVRO'
  // Require a keyword of JSON Schema. Otherwise a data file would pass as a schema that allows everything.
  if (json instanceof Map && (json.size === 0 || [...json.keys()].some(key => JSON_KEYWORDS.test(key)))) return 'JSON'
  const hint = textOf(json, 'schema') === undefined ? '' : '; save only the text in its member "schema"'
  throw new FormatError(`${file.path}: it is JSON, but neither an Avro schema nor a JSON Schema${hint}`)
}
