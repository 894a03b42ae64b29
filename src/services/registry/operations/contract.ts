/** The metadata and rules of a schema, which Confluent calls a data contract. Clients run the rules. */

import { type SchemaContent, sortedEntries, sortedSet } from '../../../serde/registry/state/content.js'
import type { ConfigValue, DataRule, Metadata, RuleSet } from '../../../serde/registry/stored/records.js'
import { errors } from './errors.js'

/** The metadata property that requests a version number. Schemas that differ only in it get different ids. */
export const VERSION_PROPERTY = 'confluent:version'
export const MIGRATION_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN']
export const DOMAIN_MODES = ['WRITE', 'READ', 'WRITEREAD']
const RULE_NAME_LENGTH_MAX = 256

export type Contract = Pick<SchemaContent, 'metadata' | 'ruleSet'>

export function unlessEmpty<T extends object>(value: T | undefined): T | undefined {
  return value === undefined || Object.keys(value).length === 0 ? undefined : value
}

export function sortedMap<T>(map: Readonly<Record<string, T>> | undefined): Record<string, T> | undefined {
  return unlessEmpty(Object.fromEntries(sortedEntries(map)))
}

export function propertyOf({ metadata }: Contract, name: string): string | undefined {
  const properties = metadata?.properties ?? {}
  return Object.hasOwn(properties, name) ? properties[name] : undefined
}

export function withVersion(metadata: Metadata | undefined, version: number): Metadata | undefined {
  return mergeMetadata(metadata, { properties: { [VERSION_PROPERTY]: String(version) } })
}

export function withoutVersion(metadata: Metadata | undefined): Metadata {
  const { [VERSION_PROPERTY]: _, ...properties } = metadata?.properties ?? {}
  return { ...metadata, properties }
}

export function addsToContracts(config: ConfigValue): boolean {
  return Boolean(config.defaultMetadata ?? config.overrideMetadata ?? config.defaultRuleSet ?? config.overrideRuleSet)
}

/**
 * Computes a new version's metadata and rules by merging the config's defaults, the version's own values, and the
 * config's overrides. Later ones win. A version without its own values inherits those of the previous version.
 */
export function effectiveContract(own: Contract, previous: Contract | undefined, config: ConfigValue): Contract {
  return {
    metadata: [config.defaultMetadata, own.metadata ?? previous?.metadata, config.overrideMetadata].reduce(
      mergeMetadata,
    ),
    ruleSet: [config.defaultRuleSet, own.ruleSet ?? previous?.ruleSet, config.overrideRuleSet].reduce(mergeRuleSets),
  }
}

function mergeMetadata(base: Metadata | undefined, top: Metadata | undefined): Metadata | undefined {
  if (base === undefined || top === undefined) return base ?? top
  return {
    tags: sortedMap({ ...base.tags, ...top.tags }),
    properties: sortedMap({ ...base.properties, ...top.properties }),
    sensitive: unlessEmpty(sortedSet([...(base.sensitive ?? []), ...(top.sensitive ?? [])])),
  }
}

/** Merges two rule sets. The rules of `top` come last, and replace rules of the same name in `base`. */
export function mergeRuleSets(base: RuleSet | undefined, top: RuleSet | undefined): RuleSet | undefined {
  if (base === undefined || top === undefined) return base ?? top
  return ruleSetOf(list => {
    const added = top[list] ?? []
    const names = added.map(({ name }) => name)
    return [...rulesExcept(base[list], names), ...added]
  })
}

export function withoutRules(ruleSet: RuleSet, names: readonly string[]): RuleSet {
  return ruleSetOf(list => rulesExcept(ruleSet[list], names))
}

export function ruleSetOf(rulesOf: (list: keyof RuleSet) => readonly DataRule[] | undefined): RuleSet {
  return { migrationRules: unlessEmpty(rulesOf('migrationRules')), domainRules: unlessEmpty(rulesOf('domainRules')) }
}

export function allRules(ruleSet: RuleSet | undefined): DataRule[] {
  return [...(ruleSet?.migrationRules ?? []), ...(ruleSet?.domainRules ?? [])]
}

function rulesExcept(rules: readonly DataRule[] | undefined, names: readonly DataRule['name'][]): DataRule[] {
  const excluded = new Set(names)
  return rules?.filter(({ name }) => !excluded.has(name)) ?? []
}

export function checkRuleSet(ruleSet: RuleSet | undefined): void {
  const names = new Set<DataRule['name']>()
  const migrationCount = ruleSet?.migrationRules?.length ?? 0
  for (const [index, rule] of allRules(ruleSet).entries()) {
    if (names.has(rule.name)) throw errors.invalidRules(`Found rule with duplicate name '${rule.name}'`)
    names.add(rule.name)
    const problem = problemOf(rule, index < migrationCount)
    if (problem !== null) throw errors.invalidRules(problem)
  }
}

function problemOf(
  { name, type, mode = 'WRITEREAD', onSuccess, onFailure }: DataRule,
  migrates: boolean,
): string | null {
  if (name === undefined) return 'Missing rule name'
  if (name === '') return 'Empty rule name'
  if (name.length > RULE_NAME_LENGTH_MAX) return 'Rule name too long'
  if (!/^[\p{L}_]/u.test(name)) return `Illegal initial character in rule name: ${name}`
  if (/[^\p{L}\p{Nd}_-]/u.test(name)) return `Illegal character in rule name: ${name}`
  if (type === undefined) return 'Missing rule type'
  if (`${onSuccess}${onFailure}`.includes(',') && mode !== 'WRITEREAD' && mode !== 'UPDOWN') {
    return 'Multiple actions only valid with WRITEREAD and UPDOWN'
  }
  const modes = migrates ? MIGRATION_MODES : DOMAIN_MODES
  return modes.includes(mode) ? null : `${migrates ? 'Migration' : 'Domain'} rules can only be ${modes.join(', ')}`
}
