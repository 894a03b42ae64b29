/** Adds a version to a subject, or returns the version that already has the schema. */
import type { TagChange } from '../../../serde/formats/format.js'
import { hashContent, isSameContent } from '../../../serde/registry/state/content.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf } from '../../../serde/registry/state/subject-name.js'
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import { isEmptyList } from '../../../serde/registry/stored/unknown-fields.js'
import type { WritePlan } from '../store/log.js'
import { type RegistryCall, write } from './call.js'
import { ANY_ID, ANY_VERSION, isEmpty, type NewSchema, parseCandidate, type Submission } from './candidate.js'
import { incompatibilities } from './compatibility.js'
import {
  addsToContracts,
  checkRuleSet,
  effectiveContract,
  propertyOf,
  VERSION_PROPERTY,
  withVersion,
} from './contract.js'
import { batchOfTombstones } from './deletion.js'
import { errors } from './errors.js'
import { findCandidate, findWithContract } from './lookup.js'
import { configOf, modeOf, requireWritable } from './settings.js'

/** The highest id or version, because clients store them as signed 32-bit integers. */
const NUMBER_MAX = 2 ** 31 - 1

export interface Registration extends Submission {
  readonly tagChanges: readonly TagChange[]
  /** Whether to copy the inline tags of the previous version. */
  readonly inheritsTags: boolean
  /** Whether to skip the compatibility check. */
  readonly isForced: boolean
}

/**
 * Registers a schema. Registering an existing schema is only a read: it works in every mode, needs no WRITE permission,
 * and succeeds while the topic is unwritable. Serializers rely on this, because they register at every startup.
 */
export async function register(call: RegistryCall, registration: Registration): Promise<SchemaVersion> {
  const { state, access } = call
  const { subject } = registration
  if (!(await access.findReadable(state, state.versionsOf(subject)))) access.require('WRITE', subject)
  checkRuleSet(registration.ruleSet)
  const known = await findUnchanged(call, registration)
  if (known !== undefined && (await access.findReadable(state, [known]))) return known
  access.require('WRITE', subject)
  if (registration.id !== ANY_ID) access.require('ALTER_CONFIGS', null)
  // Skipping the check needs the same permission as setting the compatibility level to NONE.
  if (registration.isForced) access.require('ALTER_CONFIGS', subject)
  return write(call, async call => {
    const added = await findUnchanged(call, registration)
    return added === undefined ? decideRegistration(call, registration) : { records: [], result: added }
  })
}

async function findUnchanged(call: RegistryCall, registration: Registration): Promise<SchemaVersion | undefined> {
  const { subject, version, id, tagChanges, inheritsTags } = registration
  if (isEmpty(registration) || tagChanges.length > 0 || inheritsTags) return undefined
  const candidate = await parseCandidate(call, registration, false)
  const latest = call.state.version(subject, LATEST)
  const accepts = (old: SchemaVersion): boolean => {
    if (old.deleted || (id !== ANY_ID && id !== old.id)) return false
    if (version === LATEST) return old === latest
    return version === ANY_VERSION || (version === old.version && id === old.id)
  }
  if (id !== ANY_ID) return findCandidate(call, candidate, accepts)
  const asSent = addsToContracts(configOf(call, subject)) ? undefined : await findCandidate(call, candidate, accepts)
  return asSent ?? findWithContract(call, candidate, accepts)
}

export async function decideRegistration(
  call: RegistryCall,
  registration: Registration,
): Promise<WritePlan<SchemaVersion>> {
  const { state } = call
  const { subject } = registration
  const isImport = registration.id !== ANY_ID
  requireWritable(state, subject)
  if (isImport !== (modeOf(state, subject) === 'IMPORT')) {
    throw errors.notPermitted(`Subject ${subject} is not in ${isImport ? 'import' : 'read-write'} mode`)
  }
  let next = (state.versionsOf(subject).at(-1)?.version ?? 0) + 1
  // Skip a hard-deleted version's number if a schema still references it, or the reference would get a new target.
  while (state.hasReferrers(subject, next)) next++
  const version = registration.version > 0 ? registration.version : next
  const candidate = await withTags(call, isImport ? registration : completed(call, registration, next))
  if (registration.version === ANY_VERSION) {
    const known = await findCandidate(call, candidate, old => !old.deleted && (!isImport || old.id === candidate.id))
    if (known !== undefined) return { records: [], result: known }
  }
  if (isImport) return decideImport(state, candidate, version)
  const reasons = registration.isForced ? [] : await incompatibilities(call, candidate)
  if (reasons.length > 0) throw errors.incompatible(subject, reasons)
  if (version !== next) throw errors.invalidSchema('Version is not one more than previous version')
  const context = contextOf(subject)
  const newId = Math.max(state.idMax(context), state.reservedId) + 1
  return addVersion(state, candidate, version, state.idOfContent(candidate, context) ?? newId)
}

/** Fills in the schema, metadata and rules that a new version inherits from the previous one and the config. */
function completed(call: RegistryCall, registration: Registration, next: number): Registration {
  const previous = call.state.version(registration.subject, LATEST)
  const { schemaType, schema, references } = isEmpty(registration) ? (previous ?? registration) : registration
  const contract = effectiveContract(registration, previous, configOf(call, registration.subject))
  const isNumbered = registration.version !== ANY_VERSION || propertyOf(contract, VERSION_PROPERTY) !== undefined
  const metadata = isNumbered ? withVersion(contract.metadata, next) : contract.metadata
  const hasRules = Object.values(contract.ruleSet ?? {}).some(value => value !== undefined && !isEmptyList(value))
  const ruleSet = hasRules ? contract.ruleSet : undefined
  return { ...registration, schemaType, schema, references, metadata, ruleSet }
}

async function withTags(call: RegistryCall, registration: Registration): Promise<NewSchema> {
  const isNew = registration.id === ANY_ID
  const previous = isNew && registration.inheritsTags ? call.state.version(registration.subject, LATEST) : undefined
  const inherited = previous === undefined ? [] : await (await call.schemas.parse(call.state, previous)).inlineTags()
  let candidate = await parseCandidate(call, registration, isNew)
  for (const changes of [registration.tagChanges, inherited]) {
    if (changes.length === 0) continue
    candidate = await parseCandidate(call, { ...registration, schema: await candidate.parsed.withTags(changes) }, isNew)
  }
  return candidate
}

function decideImport(state: RegistryState, candidate: NewSchema, version: number): WritePlan<SchemaVersion> {
  const { subject, id } = candidate
  const holder = state.schemaOfId(id, contextOf(subject))
  if (holder !== undefined && !isSameContent(holder, candidate)) {
    throw errors.notPermitted(`Overwrite new schema with id ${id} is not permitted.`)
  }
  // Refuse to replace a version that has another id, because records with that id would become unreadable.
  const replaced = state.version(subject, version)
  if (replaced !== undefined && replaced.id !== id) {
    throw errors.notPermitted(
      `Version ${version} of subject ${subject} has the id ${replaced.id}. Delete it permanently to replace it.`,
    )
  }
  return addVersion(state, candidate, version, id)
}

function addVersion(state: RegistryState, candidate: NewSchema, version: number, id: number): WritePlan<SchemaVersion> {
  const { subject, schemaType, schema, references, metadata, ruleSet } = candidate
  const context = contextOf(subject)
  if (id > NUMBER_MAX) throw errors.notPermitted(`The context '${context}' has used the highest possible id.`)
  if (version > NUMBER_MAX) throw errors.notPermitted(`Subject ${subject} has the highest possible version.`)
  const value = { id, schemaType, schema, references, metadata, ruleSet, deleted: false }
  const records: RegistryRecord[] = state.hasContext(context) ? [] : [{ type: 'CONTEXT', context, exists: true }]
  // When a soft-deleted schema is registered again, remove its old versions unless they are referenced.
  const moved = state
    .subjectVersionsWithId(subject, id)
    .filter(old => old.deleted && old.version < version && !state.hasReferrers(subject, old.version))
  records.push(...batchOfTombstones(moved), { type: 'SCHEMA', subject, version, value })
  return { records, result: { ...value, subject, version, digest: hashContent(value), timestamp: undefined } }
}
