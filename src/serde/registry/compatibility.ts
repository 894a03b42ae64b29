/** Finds out whether a registry would accept a schema, without changing the registry. */
import { HttpError } from '../../base/http.js'
import { REASONS_MAX } from '../formats/budget.js'
import { DIFFERENT_TYPE, FormatError, loadFormat, type ParsedSchema } from '../formats/format.js'
import { findVersion, optionsOf, requestOf, type SchemaTexts, type Step, walk } from './register.js'
import { callRegistry, nullFor, type RegistryAccess, segment } from './registry-calls.js'
import { SchemaCache, SchemaLookup } from './schema-lookup.js'
import { listVersions, readLevel, readVersion } from './subjects.js'
import type { NewVersion, SchemaVerdict } from './types.js'

const REASON_LENGTH_MAX = 1000

export interface SubjectVerdict extends SchemaVerdict {
  readonly subject: string
  /** The version that has this schema already, if there is one. */
  readonly version: number | null
}

export async function check(registry: RegistryAccess, subject: string, version: NewVersion): Promise<SchemaVerdict> {
  type Response = { is_compatible: boolean; messages?: string[] | null }
  const ask = (suffix: string) => {
    const path = `/compatibility/subjects/${segment(subject)}/versions${suffix}?verbose=true&${optionsOf(version)}`
    return callRegistry<Response>(registry, 'POST', path, requestOf(version))
  }
  // Prefer the endpoint without a version, which honors transitive compatibility levels. Not all registries have it, so
  // fall back to `/latest`, which returns 404 for a new subject.
  const verdict = (await ask('').catch(nullFor(404, 405))) ?? (await ask('/latest').catch(nullFor(404)))
  const isCompatible = verdict?.is_compatible ?? true
  const reasons = listReasons(verdict?.messages ?? [])
  if (isCompatible || version.type !== 'AVRO') return { isCompatible, reasons }
  return { isCompatible, reasons: (await explainAvro(registry, subject, version, reasons)) ?? reasons }
}

/**
 * Repeats a registry's comparison to name the fields, for which its own reasons have only numbers. Returns null if that
 * fails, or finds no conflict with the version that the registry names.
 */
async function explainAvro(registry: RegistryAccess, subject: string, version: NewVersion, ofRegistry: string[]) {
  try {
    const schema = await new SchemaLookup(registry, new SchemaCache()).parse({ ...requestOf(version), subject })
    const { reasons } = await compareWithVersions(registry, subject, schema)
    const compared = ofRegistry.find(reason => reason.startsWith('Compared with')) ?? reasons.at(-1)
    return reasons.length > 0 && reasons.at(-1) === compared ? reasons : null
  } catch (error) {
    if (error instanceof HttpError || error instanceof FormatError) return null
    throw error
  }
}

/** Checks each schema that `registerSchema` would register: the references first, and `subject` last. */
export async function checkSchema(
  registry: RegistryAccess,
  subject: string,
  texts: SchemaTexts,
  normalize = false,
): Promise<SubjectVerdict[]> {
  return walk(subject, texts, normalize, async step => {
    const { subject, request } = step
    const found = request && (await findVersion(registry, subject, request))
    if (found) return { subject, version: found.version, isCompatible: true, reasons: [] }
    const verdict = request ? await check(registry, subject, request) : await compareHere(registry, texts, step)
    return { subject, version: null, ...verdict }
  })
}

/** Checks compatibility locally. A registry cannot check a schema whose references are not registered yet. */
async function compareHere(registry: RegistryAccess, texts: SchemaTexts, step: Step): Promise<SchemaVerdict> {
  const { subject, text, before: references } = step
  return compareWithVersions(registry, subject, (await loadFormat(texts.type)).parse(text, { references }))
}

async function compareWithVersions(
  registry: RegistryAccess,
  subject: string,
  schema: ParsedSchema,
): Promise<SchemaVerdict> {
  const versions = (await listVersions(registry, subject, false).catch(nullFor(404))) ?? []
  if (versions.length === 0) return { isCompatible: true, reasons: [] }
  // If the user may not read the compatibility level, assume the registry default, BACKWARD.
  const level = (await readLevel(registry, subject)).level ?? (await readLevel(registry, null)).level ?? 'BACKWARD'
  const parsed = new SchemaCache()
  return compareWithHistory(schema, level, versions, async version => {
    const { id } = await readVersion(registry, subject, version)
    return new SchemaLookup(registry, parsed).byId(id, subject)
  })
}

/** Applies a compatibility level to a schema that follows these versions, which are listed oldest first. */
export async function compareWithHistory(
  schema: ParsedSchema,
  level: string,
  versions: readonly number[],
  parse: (version: number) => Promise<ParsedSchema>,
): Promise<SchemaVerdict> {
  const compared = level === 'NONE' ? [] : level.endsWith('TRANSITIVE') ? versions.toReversed() : versions.slice(-1)
  for (const version of compared) {
    const reasons = reasonsAgainst(schema, await parse(version), level)
    if (reasons.length === 0) continue
    return { isCompatible: false, reasons: [...listReasons(reasons), `Compared with version ${version}.`] }
  }
  return { isCompatible: true, reasons: [] }
}

function reasonsAgainst(schema: ParsedSchema, old: ParsedSchema, level: string): string[] {
  if (schema.type !== old.type) return [DIFFERENT_TYPE]
  const namesFields = true
  return [
    ...(level.startsWith('BACKWARD')
      ? []
      : old.incompatibilities(schema, { reader: 'old', writer: 'new', namesFields })),
    ...(level.startsWith('FORWARD')
      ? []
      : schema.incompatibilities(old, { reader: 'new', writer: 'old', namesFields })),
  ]
}

function listReasons(messages: readonly string[]): string[] {
  const reasons = messages.slice(0, REASONS_MAX).flatMap(readable)
  return messages.length < REASONS_MAX ? reasons : [...reasons, 'Correct these to see any further reasons.']
}

/** Converts one of Confluent's incompatibility messages to a sentence. Drops echoed schemas and settings. */
function readable(message: string): string[] {
  const text = message.slice(0, REASON_LENGTH_MAX)
  if (/^\{(oldSchema|validateFields|compatibility):/.test(text)) return []
  const version = /^\{oldSchemaVersion: (\d+)/.exec(text)?.[1]
  if (version !== undefined) return [`Compared with version ${version}.`]
  const [, description, detail] = /description:['"](.*?)['"](?:, additionalInfo:'(.*)')?\}$/s.exec(text) ?? []
  if (description === undefined) return [text]
  return [detail && !description.includes(detail) ? `${description} (${detail}).` : `${description}.`]
}
