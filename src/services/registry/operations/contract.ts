/** The metadata and rules of a schema, which Confluent calls a data contract. Clients run the rules. */

import { type SchemaContent, sortedEntries, sortedSet } from '../../../serde/registry/state/content.js'
import {
  type ConfigValue,
  type DataRule,
  type Metadata,
  RULE_LISTS,
  type RuleList,
  type RuleSet,
} from '../../../serde/registry/stored/records.js'
import { unknownFieldsOf } from '../../../serde/registry/stored/unknown-fields.js'
import { errors } from './errors.js'

/** The metadata property that requests a version number. Schemas that differ only in it get different ids. */
export const VERSION_PROPERTY = 'confluent:version'
export const MIGRATION_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN']
export const DOMAIN_MODES = ['WRITE', 'READ', 'WRITEREAD']
const LIST_NAMES = { migrationRules: 'Migration', domainRules: 'Domain', encodingRules: 'Encoding' }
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
    ...base,
    ...top,
    tags: sortedMap({ ...base.tags, ...top.tags }),
    properties: sortedMap({ ...base.properties, ...top.properties }),
    sensitive: unlessEmpty(sortedSet([...(base.sensitive ?? []), ...(top.sensitive ?? [])])),
  }
}

/** Merges two rule sets. The rules of `top` come last, and replace rules of the same name in `base`. */
export function mergeRuleSets(base: RuleSet | undefined, top: RuleSet | undefined): RuleSet | undefined {
  if (base === undefined || top === undefined) return base ?? top
  return withRules({ ...base, ...top, enableAt: top.enableAt ?? base.enableAt }, list => {
    const added = top[list] ?? []
    const names = added.map(({ name }) => name)
    return [...rulesExcept(base[list], names), ...added]
  })
}

export function withoutRules(ruleSet: RuleSet, names: readonly string[]): RuleSet {
  return withRules(ruleSet, list => rulesExcept(ruleSet[list], names))
}

/** Returns a copy of a rule set in which each list of rules is replaced by the result of `rulesOf`. */
function withRules(ruleSet: RuleSet, rulesOf: (list: RuleList) => readonly DataRule[] | undefined): RuleSet {
  return {
    ...Object.fromEntries(RULE_LISTS.map(list => [list, unlessEmpty(rulesOf(list))])),
    ...unknownFieldsOf(ruleSet, RULE_LISTS),
  }
}

function rulesExcept(rules: readonly DataRule[] | undefined, names: readonly DataRule['name'][]): DataRule[] {
  const excluded = new Set(names)
  return rules?.filter(({ name }) => !excluded.has(name)) ?? []
}

export function checkRuleSet(ruleSet: RuleSet | undefined): void {
  const names = new Set<DataRule['name']>()
  for (const list of RULE_LISTS) {
    for (const rule of ruleSet?.[list] ?? []) {
      if (names.has(rule.name)) throw errors.invalidRules(`Found rule with duplicate name '${rule.name}'`)
      names.add(rule.name)
      const problem = problemOf(rule, list)
      if (problem !== null) throw errors.invalidRules(problem)
    }
  }
}

function problemOf({ name, type, mode = 'WRITEREAD', onSuccess, onFailure }: DataRule, list: RuleList): string | null {
  if (name === undefined) return 'Missing rule name'
  if (name === '') return 'Empty rule name'
  if (name.length > RULE_NAME_LENGTH_MAX) return 'Rule name too long'
  if (!/^[\p{L}_]/u.test(name)) return `Illegal initial character in rule name: ${name}`
  if (/[^\p{L}\p{Nd}_-]/u.test(name)) return `Illegal character in rule name: ${name}`
  if (type === undefined) return 'Missing rule type'
  if (`${onSuccess}${onFailure}`.includes(',') && mode !== 'WRITEREAD' && mode !== 'UPDOWN') {
    return 'Multiple actions only valid with WRITEREAD and UPDOWN'
  }
  const modes = list === 'migrationRules' ? MIGRATION_MODES : DOMAIN_MODES
  return modes.includes(mode) ? null : `${LIST_NAMES[list]} rules can only be ${modes.join(', ')}`
}
