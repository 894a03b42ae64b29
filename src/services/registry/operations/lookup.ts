/** Finds a version of a subject by its number, its schema or its metadata. */
import { areSameReferences, isSameMetadata, isSameRuleSet } from '../../../serde/registry/state/content.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf, DEFAULT_CONTEXT, qualify } from '../../../serde/registry/state/subject-name.js'
import type { RegistryCall } from './call.js'
import { isEmpty, type NewSchema, parseCandidate, type Submission } from './candidate.js'
import { addsToContracts, effectiveContract, propertyOf, VERSION_PROPERTY, withoutVersion } from './contract.js'
import { errors, isInvalidSchema, type RegistryError } from './errors.js'
import { configOf } from './settings.js'

/** Yields the subject and, if it is in the default context, the subjects of the same name in other contexts. */
export function* acrossContexts(state: RegistryState, subject: string): Generator<string> {
  yield subject
  if (contextOf(subject) !== DEFAULT_CONTEXT) return
  for (const context of state.contexts()) {
    const namesake = qualify(subject, context)
    if (namesake !== subject && state.hasSubject(namesake, true)) yield namesake
  }
}

export async function versionByNumber(
  call: RegistryCall,
  subject: string,
  number: number,
  includesDeleted: boolean,
): Promise<SchemaVersion> {
  const { state, access } = call
  for (const namesake of acrossContexts(state, subject)) {
    const found = state.version(namesake, number)
    if (found === undefined || (found.deleted && !includesDeleted)) continue
    await access.requireReadable(state, subject, [found])
    return found
  }
  throw missing(call, subject, includesDeleted, errors.versionNotFound(number))
}

/** Finds the newest version whose metadata contains all the given properties. */
export async function versionByMetadata(
  call: RegistryCall,
  subject: string,
  properties: ReadonlyMap<string, string>,
  includesDeleted: boolean,
): Promise<SchemaVersion> {
  call.access.require('DESCRIBE', subject)
  const found = await call.pace.find(
    call.state.subject(subject)?.newestFirst() ?? [],
    old =>
      (includesDeleted || !old.deleted) &&
      old.metadata !== undefined &&
      [...properties].every(([name, value]) => propertyOf(old, name) === value),
  )
  if (found === undefined) throw missing(call, subject, includesDeleted, errors.schemaNotFound())
  return found
}

export async function versionBySchema(
  call: RegistryCall,
  submission: Submission,
  includesDeleted: boolean,
): Promise<SchemaVersion> {
  const { state, access } = call
  await access.requireReadable(state, submission.subject, state.versionsOf(submission.subject))
  const accepts = (old: SchemaVersion): boolean => includesDeleted || !old.deleted
  for (const subject of isEmpty(submission) ? [] : acrossContexts(state, submission.subject)) {
    const candidate = await parseCandidate(call, { ...submission, subject }, false).catch((error: unknown) => {
      // Ignore an invalid schema when searching another context, which may lack the schema's references.
      if (subject === submission.subject || !isInvalidSchema(error)) throw error
    })
    if (candidate === undefined) continue
    const found = (await findCandidate(call, candidate, accepts)) ?? (await findWithContract(call, candidate, accepts))
    if (found === undefined) continue
    await access.requireReadable(state, subject, [found])
    return found
  }
  throw missing(call, submission.subject, includesDeleted, errors.schemaNotFound())
}

/**
 * Finds the newest version with the candidate's content. If there is none, looks for a version that defines the same
 * schema with different text. Only versions that pass `accepts` are considered.
 */
export async function findCandidate(
  call: RegistryCall,
  candidate: NewSchema,
  accepts: (old: SchemaVersion) => boolean,
): Promise<SchemaVersion | undefined> {
  const same = call.state.subjectVersionsWithContent(candidate.subject, candidate).find(accepts)
  if (same !== undefined) return same
  return call.pace.find(
    await call.equivalents.find(call, candidate),
    old =>
      accepts(old) &&
      (candidate.references.length === 0 || areSameReferences(candidate.references, old.references)) &&
      matchesRules(candidate, old) &&
      matchesMetadata(candidate, old),
  )
}

/**
 * Like `findCandidate`, after adding the metadata and rules that a new version would inherit from the latest version
 * and the config. Returns undefined if there is nothing to inherit.
 */
export async function findWithContract(
  call: RegistryCall,
  candidate: NewSchema,
  accepts: (old: SchemaVersion) => boolean,
): Promise<SchemaVersion | undefined> {
  const latest = call.state.version(candidate.subject, LATEST)
  const config = configOf(call, candidate.subject)
  if (!addsToContracts(config) && latest?.metadata === undefined && latest?.ruleSet === undefined) return undefined
  const completed = { ...candidate, ...effectiveContract(candidate, latest, config) }
  const found = await findCandidate(call, completed, accepts)
  if (found !== undefined || propertyOf(completed, VERSION_PROPERTY) === propertyOf(candidate, VERSION_PROPERTY)) {
    return found
  }
  // The candidate has inherited `confluent:version` from the latest version, so older versions cannot match it. Try
  // again without that property.
  return findCandidate(call, { ...completed, metadata: withoutVersion(completed.metadata) }, accepts)
}

/**
 * Returns whether a new schema has the same rules as a stored version. A missing `enableAt` in the stored version
 * matches ALL, because ALL is the default and Ottla 0.10.0 did not store the field.
 */
function matchesRules({ ruleSet = {} }: NewSchema, { ruleSet: stored = {} }: SchemaVersion): boolean {
  return isSameRuleSet(ruleSet, ruleSet.enableAt === 'ALL' ? { ...stored, enableAt: stored.enableAt ?? 'ALL' } : stored)
}

/** Compares two schemas' metadata, tolerating a missing version property on either side. */
function matchesMetadata(candidate: NewSchema, old: SchemaVersion): boolean {
  const wanted = propertyOf(candidate, VERSION_PROPERTY)
  const stored = propertyOf(old, VERSION_PROPERTY)
  if (wanted === stored) return isSameMetadata(candidate.metadata, old.metadata)
  if (wanted !== undefined && wanted !== (stored ?? String(old.version))) return false
  return isSameMetadata(withoutVersion(candidate.metadata), withoutVersion(old.metadata))
}

function missing(call: RegistryCall, subject: string, includesDeleted: boolean, error: RegistryError): RegistryError {
  call.access.require('DESCRIBE', subject)
  return call.state.hasSubject(subject, includesDeleted) ? error : errors.subjectNotFound(subject)
}
