/** Chooses the versions and directions of a compatibility check. The comparison itself is in serde/formats. */

import { commaSeparated } from '../../../config/values.js'
import { DIFFERENT_TYPE, FormatError } from '../../../serde/formats/format.js'
import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import type { CompatibilityLevel } from '../../../serde/registry/stored/records.js'
import type { RegistryCall } from './call.js'
import { type NewSchema, parseCandidate, QUOTED_LENGTH_MAX, type Submission } from './candidate.js'
import { type Contract, propertyOf } from './contract.js'
import { errors } from './errors.js'
import { type Config, configOf } from './settings.js'

const RESERVED_PROPERTY = 'confluent:reserved'

/** Checks a schema against version `number` if given, or else as the subject's compatibility level requires. */
export async function testCompatibility(
  call: RegistryCall,
  submission: Submission,
  number?: number,
): Promise<string[]> {
  call.access.require('DESCRIBE', submission.subject)
  const only = number === undefined ? undefined : call.state.version(submission.subject, number)
  if (number !== undefined && number !== LATEST && only?.deleted !== false) throw errors.versionNotFound(number)
  return incompatibilities(call, await parseCandidate(call, submission, true), only)
}

/** Checks a new schema against existing versions, newest first. Returns the reasons for the first conflict, if any. */
export async function incompatibilities(
  call: RegistryCall,
  candidate: NewSchema,
  only?: SchemaVersion,
): Promise<string[]> {
  const config = configOf(call, candidate.subject)
  const { validateFields = false, compatibilityLevel } = config
  const subject = call.state.subject(candidate.subject)
  const reasons = [
    ...(validateFields ? reservedFieldProblems(candidate, only ?? subject?.get(LATEST)) : []),
    ...(await compareInTurn(call, candidate, only ? [only] : (subject?.newestFirst() ?? []), config)),
  ]
  if (reasons.length > 0) reasons.push(`{validateFields: '${validateFields}', compatibility: '${compatibilityLevel}'}`)
  return reasons
}

async function compareInTurn(
  call: RegistryCall,
  candidate: NewSchema,
  versions: Iterable<SchemaVersion>,
  { compatibilityLevel: level, compatibilityGroup: group }: Config,
): Promise<string[]> {
  if (level === 'NONE') return []
  for (const old of versions) {
    if (call.pace.isDue) await call.pace.pause()
    if (old.deleted || (group !== undefined && propertyOf(old, group) !== propertyOf(candidate, group))) continue
    const reasons = await compare(call, candidate, old, level).catch((error: unknown) => {
      if (!(error instanceof FormatError)) throw error
      throw errors.invalidSchema(`Cannot compare the schema with version ${old.version}: ${error.message}`)
    })
    if (reasons.length > 0 || !level.endsWith('TRANSITIVE')) return reasons
  }
  return []
}

async function compare(
  { state, schemas, pace }: RegistryCall,
  { parsed }: NewSchema,
  version: SchemaVersion,
  level: CompatibilityLevel,
): Promise<string[]> {
  if (version.schemaType !== parsed.type) return [DIFFERENT_TYPE]
  const old = await schemas.parse(state, version)
  const forward = level.startsWith('BACKWARD')
    ? []
    : await old.incompatibilities(parsed, { reader: 'old', writer: 'new' })
  if (pace.isDue) await pace.pause()
  const backward = level.startsWith('FORWARD')
    ? []
    : await parsed.incompatibilities(old, { reader: 'new', writer: 'old' })
  // Append the old schema to the reasons. Under FULL, Confluent does so only if the backward check has failed.
  if ((level.startsWith('FORWARD') ? forward : backward).length === 0) return forward
  const quoted =
    old.text.length > QUOTED_LENGTH_MAX ? `<truncated> '${old.text.slice(0, QUOTED_LENGTH_MAX)}...'` : `'${old.text}'`
  return [...forward, ...backward, `{oldSchemaVersion: ${version.version}}`, `{oldSchema: ${quoted}}`]
}

function reservedFieldProblems(candidate: NewSchema, previous: Contract = {}): string[] {
  const reserved = reservedFieldsOf(candidate)
  const released = [...reservedFieldsOf(previous)].filter(name => !reserved.has(name))
  const used = candidate.parsed.fieldNames.filter(name => reserved.has(name))
  return [
    ...released.map(
      name =>
        `The new schema has reserved field ${name} removed from its metadata which is present in the old schema's metadata.`,
    ),
    ...used.map(name => `The new schema has field that conflicts with the reserved field ${name}.`),
  ]
}

function reservedFieldsOf(contract: Contract): Set<string> {
  return new Set(commaSeparated(propertyOf(contract, RESERVED_PROPERTY)))
}
