/** Parses the request bodies of the registry's REST API. */

import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import type { TagChange } from '../../../serde/formats/format.js'
import { sortedSet } from '../../../serde/registry/state/content.js'
import { LATEST } from '../../../serde/registry/state/subject.js'
import { isTooLong } from '../../../serde/registry/state/subject-name.js'
import {
  type CompatibilityLevel,
  type ConfigValue,
  type DataRule,
  type Metadata,
  MODES,
  type RegistryMode,
  type RuleList,
  type RuleSet,
} from '../../../serde/registry/stored/records.js'
import type { SchemaReference } from '../../../serde/registry/types.js'
import { ANY_ID, ANY_VERSION } from '../operations/candidate.js'
import { type Contract, DOMAIN_MODES, MIGRATION_MODES, sortedMap, unlessEmpty } from '../operations/contract.js'
import { errors } from '../operations/errors.js'
import type { Registration } from '../operations/registration.js'
import type { Tagging } from '../operations/tagging.js'
import type { BodyField } from './fields.js'

const RULE_ENVIRONMENTS = ['ALL', 'CLIENT', 'GATEWAY', 'SERVER', 'NONE']

const CONFIG_READERS: { readonly [Name in keyof ConfigValue]-?: (field: BodyField) => ConfigValue[Name] } = {
  alias: readAlias,
  normalize: field => field.boolean(),
  validateFields: field => field.boolean(),
  validateNewSchemas: field => field.boolean(),
  validateRules: field => field.boolean(),
  compatibilityLevel: readLevel,
  compatibilityPolicy: readPolicy,
  compatibilityGroup: field => field.string() || undefined,
  defaultMetadata: readMetadata,
  overrideMetadata: readMetadata,
  defaultRuleSet: readRuleSet,
  overrideRuleSet: readRuleSet,
}

export function readRegistration(body: BodyField, subject: string, normalize: boolean): Registration {
  const tagChanges = readTagChanges(body.get('schemaTagsToAdd'), body.get('schemaTagsToRemove'))
  return {
    subject,
    normalize,
    version: Math.max(LATEST, body.get('version')?.integer() ?? (tagChanges.length > 0 ? LATEST : ANY_VERSION)),
    id: Math.max(ANY_ID, body.get('id')?.integer() ?? ANY_ID),
    schemaType: body.get('schemaType')?.string() ?? 'AVRO',
    schema: body.get('schema')?.string() ?? '',
    references: body.get('references')?.list().map(readReference) ?? [],
    ...readContract(body),
    tagChanges,
    inheritsTags: body.get('propagateSchemaTags')?.boolean() ?? false,
    isForced: false,
  }
}

export function readTagging(body: BodyField): Tagging {
  return {
    newVersion: body.get('newVersion')?.integer() ?? ANY_VERSION,
    tagChanges: readTagChanges(body.get('tagsToAdd'), body.get('tagsToRemove')),
    ...readContract(body),
    rulesToMerge: readRuleSet(body.get('rulesToMerge')),
    rulesToRemove: readStrings(body.get('rulesToRemove')),
  }
}

/** Reads a config update. Absent fields are left out. A null field becomes undefined, which clears the setting. */
export function readConfigChanges(body: BodyField): ConfigValue {
  if (body.get('aliasForDeks')?.string()) throw errors.unsupported('aliasForDeks, because it has no key registry')
  // PUT calls the level `compatibility`, but GET calls it `compatibilityLevel`, and clients send that name back. So we
  // accept `compatibilityLevel` if `compatibility` is absent.
  const levelName =
    body.has('compatibility') || !body.get('compatibilityLevel') ? 'compatibility' : 'compatibilityLevel'
  const changes: Record<string, unknown> = {}
  for (const [name, read] of Object.entries(CONFIG_READERS)) {
    const nameInBody = name === 'compatibilityLevel' ? levelName : name
    const field = body.get(nameInBody)
    if (body.has(nameInBody)) changes[name] = field && read(field)
  }
  return changes
}

/** Reads a mode update. Returns null if the mode is to be removed. */
export function readNewMode(body: BodyField): RegistryMode | null {
  const text = body.get('mode')?.string().toUpperCase()
  if (text === undefined && body.has('mode')) return null
  const mode = MODES.find(known => known === text)
  if (mode === undefined || mode === 'FORWARD') throw errors.invalidMode()
  return mode
}

function readLevel(field: BodyField): CompatibilityLevel {
  const text = field.string().toUpperCase()
  const level = COMPATIBILITY_LEVELS.find(known => known === text)
  if (level === undefined) throw errors.invalidLevel()
  return level
}

function readPolicy(field: BodyField): string | undefined {
  const policy = field.string().toUpperCase()
  if (policy !== '' && policy !== 'STRICT') throw errors.unsupported('any compatibilityPolicy but STRICT')
  return policy || undefined
}

function readReference(field: BodyField): SchemaReference {
  const name = field.get('name')?.string()
  const subject = field.get('subject')?.string()
  const version = field.get('version')?.integer()
  if (name !== undefined && subject !== undefined && version !== undefined) return { name, subject, version }
  throw errors.invalidSchema('Invalid reference: it needs a name, a subject and a version')
}

function readContract(body: BodyField): Contract {
  return { metadata: readMetadata(body.get('metadata')), ruleSet: readRuleSet(body.get('ruleSet')) }
}

function readMetadata(field: BodyField | undefined): Metadata | undefined {
  if (field === undefined) return undefined
  return field.withUnknown({
    tags: sortedMap(field.get('tags')?.map(tags => sortedSet(readStrings(tags)))),
    properties: sortedMap(field.get('properties')?.map(value => value.string())),
    sensitive: unlessEmpty(sortedSet(readStrings(field.get('sensitive')))),
  })
}

function readRuleSet(field: BodyField | undefined): RuleSet | undefined {
  const rules = (list: RuleList) => unlessEmpty(field?.get(list)?.list().map(readRule))
  const enableAt = field?.get('enableAt')
  return field?.withUnknown({
    migrationRules: rules('migrationRules'),
    domainRules: rules('domainRules'),
    encodingRules: rules('encodingRules'),
    enableAt: enableAt?.string() ? enableAt.oneOf(RULE_ENVIRONMENTS) : undefined,
  })
}

function readRule(field: BodyField): DataRule {
  const text = (name: string): string | undefined => field.get(name)?.string() || undefined
  return field.withUnknown({
    name: field.get('name')?.string(),
    doc: text('doc'),
    kind: field.get('kind')?.oneOf(['TRANSFORM', 'CONDITION']) ?? 'TRANSFORM',
    mode: field.get('mode')?.oneOf([...MIGRATION_MODES, ...DOMAIN_MODES]) ?? 'WRITEREAD',
    type: text('type'),
    tags: unlessEmpty(sortedSet(readStrings(field.get('tags')))),
    params: sortedMap(field.get('params')?.map(value => value.string())),
    expr: text('expr'),
    onSuccess: text('onSuccess'),
    onFailure: text('onFailure'),
    disabled: field.get('disabled')?.boolean() ?? false,
  })
}

function readTagChanges(added: BodyField | undefined, removed: BodyField | undefined): TagChange[] {
  const read = (list: BodyField | undefined, change: 'add' | 'remove'): TagChange[] =>
    (list?.list() ?? []).map(item => {
      const entity = item.require('schemaEntity')
      const entityType = entity.require('entityType').oneOf(['sr_record', 'sr_field'])
      const entityPath = entity.require('entityPath').string()
      return { entityType, entityPath, add: [], remove: [], [change]: readStrings(item.require('tags')) }
    })
  return [...read(added, 'add'), ...read(removed, 'remove')]
}

function readStrings(field: BodyField | undefined): string[] | undefined {
  return field?.list().map(item => item.string())
}

function readAlias(field: BodyField): string | undefined {
  const alias = field.string() ?? ''
  if (isTooLong(alias)) throw errors.unprocessable('The alias is longer than a subject may be')
  return alias || undefined
}
