/** Finds out whether a registry would accept a schema, without changing the registry. */
import { DIFFERENT_TYPE, loadFormat, type ParsedSchema } from '../formats/format.js'
import { findVersion, optionsOf, requestOf, type SchemaTexts, type Step, walk } from './register.js'
import { callRegistry, nullFor, type RegistryAccess, segment } from './registry-calls.js'
import { SchemaCache, SchemaLookup } from './schema-lookup.js'
import { listVersions, readLevel, readVersion } from './subjects.js'
import type { NewVersion, SchemaVerdict } from './types.js'

const REASONS_MAX = 50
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
  return {
    isCompatible: verdict?.is_compatible ?? true,
    reasons: (verdict?.messages ?? []).slice(0, REASONS_MAX).flatMap(readable),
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
  const versions = (await listVersions(registry, subject, false).catch(nullFor(404))) ?? []
  if (versions.length === 0) return { isCompatible: true, reasons: [] }
  // If the user may not read the compatibility level, assume the registry default, BACKWARD.
  const level = (await readLevel(registry, subject)).level ?? (await readLevel(registry, null)).level ?? 'BACKWARD'
  const schema = (await loadFormat(texts.type)).parse(text, { references })
  const parsed = new SchemaCache()
  const compared = level === 'NONE' ? [] : level.endsWith('TRANSITIVE') ? versions.toReversed() : versions.slice(-1)
  for (const version of compared) {
    const { id } = await readVersion(registry, subject, version)
    const reasons = reasonsAgainst(schema, await new SchemaLookup(registry, parsed).byId(id, subject), level)
    if (reasons.length === 0) continue
    const shown = reasons.slice(0, REASONS_MAX).flatMap(readable)
    return { isCompatible: false, reasons: [...shown, `Compared with version ${version}.`] }
  }
  return { isCompatible: true, reasons: [] }
}

function reasonsAgainst(schema: ParsedSchema, old: ParsedSchema, level: string): string[] {
  if (schema.type !== old.type) return [DIFFERENT_TYPE]
  return [
    ...(level.startsWith('BACKWARD') ? [] : old.incompatibilities(schema, { reader: 'old', writer: 'new' })),
    ...(level.startsWith('FORWARD') ? [] : schema.incompatibilities(old, { reader: 'new', writer: 'old' })),
  ]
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
