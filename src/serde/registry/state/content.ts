/** The content that a schema id identifies, and the GUID that Confluent's registry derives from it. */

import { createHash } from 'node:crypto'
import { formatUuid } from '../../formats/values.js'
import { type DataRule, type Metadata, RULE_LISTS, type RuleSet, type SchemaValue } from '../stored/records.js'
import type { SchemaReference } from '../types.js'

export type SchemaContent = Pick<SchemaValue, 'schemaType' | 'schema' | 'references' | 'metadata' | 'ruleSet'>

const METADATA_FIELDS = ['tags', 'properties', 'sensitive']
const RULE_FIELDS = [
  'name',
  'doc',
  'kind',
  'mode',
  'type',
  'tags',
  'params',
  'expr',
  'onSuccess',
  'onFailure',
  'disabled',
]

/**
 * Computes a schema's GUID from its content, as a 16-byte binary string. Unknown fields are not hashed. Different
 * schemas can have the same hash.
 */
export function hashContent({ schema, references, metadata, ruleSet }: SchemaContent): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    hash.update(name + subject).update(Uint8Array.of(version >> 24, version >> 16, version >> 8, version))
  }
  if (metadata) hash.update(`\x01${metadataParts(metadata).flat(3).join('')}`)
  if (ruleSet) hash.update(`\x01${ruleSetParts(ruleSet).flat(4).join('')}`)
  return hash.digest('binary')
}

/**
 * Returns a schema's content as Ottla 0.10.0 read it: without encoding rules, `enableAt` and unknown fields. We still
 * need this reduced form for two reasons. Existing records may carry a GUID that was computed from it, and mirrors that
 * ran 0.10.0 have written schemas to their targets in this form.
 */
export function withFormerContent<T extends SchemaContent>(content: T): T {
  const only = <V extends object>(value: V, names: readonly string[]) =>
    Object.fromEntries(Object.entries(value).filter(([name]) => names.includes(name))) as V
  const rules = (list: readonly DataRule[] | undefined) => list?.map(rule => only(rule, RULE_FIELDS))
  const { references, metadata, ruleSet } = content
  return {
    ...content,
    references: references.map(({ name, subject, version }) => ({ name, subject, version })),
    metadata: metadata && only(metadata, METADATA_FIELDS),
    ruleSet: ruleSet && { migrationRules: rules(ruleSet.migrationRules), domainRules: rules(ruleSet.domainRules) },
    unknownFields: undefined,
  }
}

/** Returns the digest that Ottla 0.10.0 computed for a schema, or undefined if it is the same as today. */
export function formerDigestOf(value: SchemaValue): string | undefined {
  const differs = !value.md5 && Boolean(value.ruleSet?.encodingRules?.length || value.ruleSet?.enableAt)
  return differs ? hashContent(withFormerContent(value)) : undefined
}

export function guidOfDigest(digest: string): string {
  return formatUuid(Buffer.from(digest, 'binary').toString('hex'))
}

/** Converts a GUID to its content digest. An invalid GUID gives a digest that matches no schema. */
export function digestOfGuid(guid: string): string {
  const hex = guid.replaceAll('-', '')
  return /^[\da-f]{32}$/i.test(hex) ? Buffer.from(hex, 'hex').toString('binary') : ''
}

/**
 * Returns whether two schemas are equal in all fields from which the GUID is computed. Fields that Ottla does not know
 * are ignored. If they counted, two schemas could get different ids but the same GUID.
 */
export function isSameContent(a: SchemaContent, b: SchemaContent): boolean {
  return (
    a.schemaType === b.schemaType &&
    a.schema === b.schema &&
    areSameReferences(a.references, b.references) &&
    isSameMetadata(a.metadata, b.metadata) &&
    isSameRuleSet(a.ruleSet, b.ruleSet)
  )
}

export function areSameReferences(a: readonly SchemaReference[], b: readonly SchemaReference[]): boolean {
  return a.length === b.length && a.every((reference, index) => referenceKey(reference) === referenceKey(b[index]!))
}

export function referenceKey({ name, subject, version }: SchemaReference): string {
  return JSON.stringify([name, subject, version])
}

export function isSameMetadata(a: Metadata | undefined, b: Metadata | undefined): boolean {
  return JSON.stringify(a && metadataParts(a)) === JSON.stringify(b && metadataParts(b))
}

export function isSameRuleSet(a: RuleSet | undefined, b: RuleSet | undefined): boolean {
  return JSON.stringify(a && ruleSetParts(a)) === JSON.stringify(b && ruleSetParts(b))
}

export function allRules(ruleSet: RuleSet | undefined): DataRule[] {
  return RULE_LISTS.flatMap(list => ruleSet?.[list] ?? [])
}

export function sortedEntries<T>(map: Readonly<Record<string, T>> = {}): [string, T][] {
  return Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1))
}

export function sortedSet(items: readonly string[] = []): string[] {
  return [...new Set(items)].sort()
}

function metadataParts({ tags, properties, sensitive }: Metadata): unknown[] {
  const tagParts = sortedEntries(tags).map(([path, names]) => [path, sortedSet(names)])
  return [tagParts, sortedEntries(properties), sortedSet(sensitive)]
}

function ruleSetParts(ruleSet: RuleSet): unknown[] {
  return [...RULE_LISTS.map(list => ruleSet[list]?.map(ruleParts) ?? []), ruleSet.enableAt ?? '']
}

function ruleParts(rule: DataRule): unknown[] {
  const { name, doc, kind = 'TRANSFORM', mode = 'WRITEREAD', type, tags, params, expr, onSuccess, onFailure } = rule
  const parts = [name, doc, kind, mode, type, sortedSet(tags), sortedEntries(params), expr, onSuccess, onFailure]
  return [...parts.map(part => part ?? ''), rule.disabled ? '\x01' : '']
}
