import { createHash } from 'node:crypto'
import { HttpError } from '../../base/http.js'
import {
  FormatError,
  isSchemaType,
  loadFormat,
  type ParsedSchema,
  type ResolvedReference,
  type SchemaType,
} from '../formats/format.js'
import { findEncryptionRule, refuseEncoding } from './encryption.js'
import {
  getList,
  getSchema,
  inContextOf,
  NO_REGISTRY,
  nullFor,
  type RegisteredSchema,
  type RegistryAccess,
  segment,
} from './registry-calls.js'

/** The most schemas that one request may look up, including references. */
const LOOKUPS_MAX = 2000
const LOOKED_UP_LENGTH_MAX = 16 * 1024 * 1024
const CACHED_MAX = 200
const CACHED_LENGTH_MAX = 4 * 1024 * 1024

/** Caches parsed schemas by text. Sharing it between users leaks nothing, since a caller must already have the text. */
export class SchemaCache {
  /** The cache entries, least recently used first. */
  readonly #entries = new Map<string, { readonly schema: ParsedSchema; readonly length: number }>()
  #length = 0

  /**
   * Parses a schema. If `encryptionRule` is given, the returned schema can decode records, but refuses to encode them.
   */
  async parse(
    type: SchemaType,
    text: string,
    references: readonly ResolvedReference[],
    encryptionRule?: string,
  ): Promise<ParsedSchema> {
    const format = await loadFormat(type)
    const source = JSON.stringify([type, text, references, encryptionRule])
    const hash = createHash('sha256').update(source).digest('base64')
    const entry = this.#entries.get(hash) ?? { schema: format.parse(text, { references }), length: source.length }
    if (encryptionRule !== undefined) refuseEncoding(entry.schema, encryptionRule)
    if (!this.#entries.delete(hash)) this.#length += entry.length
    this.#entries.set(hash, entry)
    for (const [oldest, { length }] of this.#entries) {
      if (this.#entries.size <= CACHED_MAX && this.#length <= CACHED_LENGTH_MAX) break
      this.#entries.delete(oldest)
      this.#length -= length
    }
    return entry.schema
  }
}

/**
 * Looks up and caches schemas for one HTTP request. Each request queries the registry with its own user's permissions,
 * so a removed ACL or a reused id takes effect at once. Methods reject with HttpError or FormatError.
 */
export class SchemaLookup {
  readonly #registry: RegistryAccess | null
  readonly #parsed: SchemaCache
  readonly #allowsUnencrypted: boolean
  readonly #responses = new Map<string, RegisteredSchema>()
  #lookups = 0
  #length = 0
  #failure: Error | null = null

  /** With `allowsUnencrypted`, schemas encode records even if they have an encryption rule. */
  constructor(registry: RegistryAccess | null, parsed: SchemaCache, { allowsUnencrypted = false } = {}) {
    this.#allowsUnencrypted = allowsUnencrypted
    this.#registry = registry
    this.#parsed = parsed
    if (registry === null) this.#failure = new HttpError(404, NO_REGISTRY)
  }

  /** The error that has stopped all further lookups, or null. */
  get failure(): Error | null {
    return this.#failure
  }

  /** Resets the response cache, the recorded failure and the lookup counters. */
  renew(): void {
    this.#responses.clear()
    this.#lookups = 0
    this.#length = 0
    if (this.#registry !== null) this.#failure = null
  }

  /** Creates a lookup with its own limits, for optional work whose failure must not stop this one. */
  fork(): SchemaLookup {
    return new SchemaLookup(this.#registry, this.#parsed, { allowsUnencrypted: this.#allowsUnencrypted })
  }

  /** Looks up a schema by id or GUID. `subject` lets the registry find an id in another context. */
  async byId(id: number | string, subject: string): Promise<ParsedSchema> {
    if (typeof id === 'string') return this.parse(await this.#get(`/schemas/guids/${id}`))
    const inSubject = await this.#get(`/schemas/ids/${id}?subject=${segment(subject)}`).catch(nullFor(403, 404))
    return this.parse(inSubject ?? (await this.#get(`/schemas/ids/${id}`)))
  }

  /** Lists the subjects with a prefix, including deleted ones. Empty if the user may not list them. */
  async subjectsWith(prefix: string): Promise<string[]> {
    const names = await this.#list(`/subjects?deleted=true&subjectPrefix=${segment(prefix)}`)
    // Filter again, because some registries ignore `subjectPrefix`.
    return names.map(String).filter(name => name.startsWith(prefix))
  }

  /** Lists the versions of a subject, including deleted ones. Empty if it is absent or the user may not read it. */
  async versionsOf(subject: string): Promise<number[]> {
    return (await this.#list(`/subjects/${segment(subject)}/versions?deleted=true`)).map(Number)
  }

  async idOf(subject: string, version: number): Promise<number> {
    return (await this.#get(`/subjects/${segment(subject)}/versions/${version}?deleted=true`)).id!
  }

  async byVersion(subject: string, version: number): Promise<ParsedSchema> {
    return this.parse(await this.#get(`/subjects/${segment(subject)}/versions/${version}?deleted=true`))
  }

  /** Lists the subjects that have a schema id, including deleted ones. Empty if the user may not list them. */
  async subjectsWithId(id: number): Promise<string[]> {
    return (await this.#list(`/schemas/ids/${id}/subjects?deleted=true`)).map(String)
  }

  async #list(path: string): Promise<unknown[]> {
    if (this.#registry === null) return []
    const found = await getList(this.#registry, path)
      .catch(nullFor(403, 404))
      .catch(error => this.#fail(error))
    return found ?? []
  }

  async latest(subject: string): Promise<{ readonly id: number; readonly schema: ParsedSchema }> {
    const found = await this.#get(`/subjects/${segment(subject)}/versions/latest`)
    return { id: found.id!, schema: await this.parse(found) }
  }

  /** Parses a schema, which need not be registered, with its registered references. */
  async parse(root: RegisteredSchema): Promise<ParsedSchema> {
    const type = root.schemaType ?? 'AVRO'
    if (!isSchemaType(type)) throw new FormatError(`the schema type ${type} is not supported`)
    const resolved: ResolvedReference[] = []
    const names = new Set<string>()
    const visit = async (parent: RegisteredSchema): Promise<void> => {
      for (const { name, subject, version } of parent.references ?? []) {
        if (names.has(name)) continue
        names.add(name)
        const target = segment(inContextOf(parent.subject ?? '', String(subject)))
        const found = await this.#get(`/subjects/${target}/versions/${Number(version)}?deleted=true`)
        await visit(found)
        resolved.push({ name, text: found.schema })
      }
    }
    await visit(root)
    const rule = this.#allowsUnencrypted ? undefined : findEncryptionRule(await loadFormat(type), root, resolved)
    return this.#parsed.parse(type, root.schema, resolved, rule)
  }

  async #get(path: string): Promise<RegisteredSchema> {
    if (++this.#lookups > LOOKUPS_MAX || this.#length > LOOKED_UP_LENGTH_MAX) {
      this.#failure ??= new FormatError('these messages need too many or too large schemas')
    }
    if (this.#failure !== null) throw this.#failure
    try {
      const found = this.#responses.get(path) ?? (await getSchema(this.#registry!, path))
      this.#responses.set(path, found)
      this.#length += found.schema.length
      return found
    } catch (error) {
      return this.#fail(error)
    }
  }

  #fail(error: unknown): never {
    // Remember a server error, so that later lookups fail at once instead of waiting again.
    if (error instanceof HttpError && error.status >= 500) this.#failure = error
    throw error
  }
}
