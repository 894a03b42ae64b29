/** Registers schemas, using only endpoints that every Confluent-compatible registry supports. */
import { HttpError } from '../../base/http.js'
import type { ResolvedReference, SchemaType } from '../formats/format.js'
import { callRegistry, inContextOf, nullFor, type RegistryAccess, segment } from './registry-calls.js'
import type { NewVersion, Registered } from './types.js'

/** A schema and its references' texts, as returned by `readSchemaFile`. `uses` names the direct references. */
export interface SchemaTexts {
  readonly type: SchemaType
  readonly text: string
  readonly uses: readonly string[]
  /** All direct and indirect references, in dependency order. */
  readonly references: readonly (ResolvedReference & { readonly uses: readonly string[] })[]
}

export interface RegisteredSubject extends Registered {
  readonly subject: string
  /** False if the subject had this schema already. */
  readonly isNew: boolean
}

export interface RegisterOptions {
  readonly normalize?: boolean | undefined
  /** Called after each subject, so that a caller can tell what was registered before a failure. */
  onRegistered?(registered: RegisteredSubject): void
}

/** One schema or reference to register, with its subject. */
export interface Step {
  readonly subject: string
  readonly text: string
  /** The references that come before this text in dependency order. */
  readonly before: readonly ResolvedReference[]
  /** The registration request. Null if the version of one of its references is unknown. */
  readonly request: NewVersion | null
}

/**
 * Registers a schema's references, and then the schema. Like Confluent's serializers, it uses each reference's name as
 * the subject. Rejects with HttpError; if a reference was refused, the message names it.
 */
export async function registerSchema(
  registry: RegistryAccess,
  subject: string,
  texts: SchemaTexts,
  { normalize = false, onRegistered }: RegisterOptions = {},
): Promise<RegisteredSubject> {
  const all = await walk(subject, texts, normalize, async ({ subject, request }) => {
    if (request === null) throw new HttpError(502, 'the schema registry does not tell the versions of the references')
    const found = await findVersion(registry, subject, request)
    const registered = { subject, ...(found ?? (await register(registry, subject, request))), isNew: found === null }
    onRegistered?.(registered)
    return registered
  })
  return all.at(-1)!
}

/** Looks up a schema in a subject, first as written and then normalized. */
export async function findSchema(
  registry: RegistryAccess,
  subject: string,
  texts: SchemaTexts,
): Promise<Registered | null> {
  const found = await walk(subject, texts, false, async ({ subject, request }) => {
    const find = (normalize: boolean) => request && findVersion(registry, subject, { ...request, normalize })
    return (await find(false)) ?? (await find(true)) ?? { id: undefined, version: null }
  })
  const last = found.at(-1)!
  return last.id === undefined ? null : last
}

/**
 * Calls `visit` for each referenced schema, and last for the main schema. `visit` returns the schema's version in the
 * registry, which later steps need in order to reference that schema.
 */
export async function walk<T extends { readonly version: number | null }>(
  subject: string,
  texts: SchemaTexts,
  normalize: boolean,
  visit: (step: Step) => Promise<T>,
): Promise<T[]> {
  const results: T[] = []
  const versions = new Map<string, number | null>()
  const stepOf = (subject: string, { text, uses }: Pick<SchemaTexts, 'text' | 'uses'>): Step => {
    const references = uses.map(name => ({ name, subject: name, version: versions.get(name) ?? 0 }))
    const isComplete = references.every(({ version }) => version > 0)
    const request = isComplete ? { type: texts.type, schema: text, references, normalize } : null
    return { subject, text, before: texts.references.slice(0, results.length), request }
  }
  for (const reference of texts.references) {
    const result = await visit(stepOf(inContextOf(subject, reference.name), reference)).catch((error: unknown) => {
      if (!(error instanceof HttpError) || error.status >= 500) throw error
      throw new HttpError(error.status, `the reference '${reference.name}': ${error.message}`)
    })
    versions.set(reference.name, result.version)
    results.push(result)
  }
  return [...results, await visit(stepOf(subject, texts))]
}

/** Finds the subject's version with this schema. Returns null if there is none or the user may not read it. */
export async function findVersion(
  registry: RegistryAccess,
  subject: string,
  version: NewVersion,
): Promise<Registered | null> {
  const path = `/subjects/${segment(subject)}?${optionsOf(version)}`
  const found = await callRegistry<Registered>(registry, 'POST', path, requestOf(version)).catch(nullFor(403, 404))
  return found && { id: found.id, version: found.version }
}

export async function register(registry: RegistryAccess, subject: string, version: NewVersion): Promise<Registered> {
  const path = `/subjects/${segment(subject)}/versions?${optionsOf(version)}${version.force ? '&force=true' : ''}`
  const registered = await callRegistry<{ id: number; version?: number }>(registry, 'POST', path, requestOf(version))
  // Ignore a failure to look up the version, because the registration itself has succeeded.
  const found = registered.version ? registered : await findVersion(registry, subject, version).catch(() => null)
  return { id: registered.id, version: found?.version ?? null }
}

/** Builds the query string. Without `normalize=true`, the subject's config decides whether to normalize. */
export function optionsOf({ normalize }: NewVersion): string {
  return normalize ? 'normalize=true' : ''
}

export function requestOf({ type, schema, references = [] }: NewVersion) {
  return { schemaType: type, schema: schema.replace(/^\ufeff/, ''), ...(references.length > 0 && { references }) }
}
