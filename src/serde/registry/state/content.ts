/** The content that a schema id identifies, and the GUID that Confluent's registry derives from it. */

import { createHash } from 'node:crypto'
import { formatUuid } from '../../formats/values.js'
import type { DataRule, Metadata, RuleSet, SchemaValue } from '../stored/records.js'
import type { SchemaReference } from '../types.js'

export type SchemaContent = Pick<SchemaValue, 'schemaType' | 'schema' | 'references' | 'metadata' | 'ruleSet'>

/** Hashes a schema's content to its GUID, as a 16-byte binary string. Collisions are possible. */
export function hashContent({ schema, references, metadata, ruleSet }: SchemaContent): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    hash.update(name + subject).update(Uint8Array.of(version >> 24, version >> 16, version >> 8, version))
  }
  if (metadata) hash.update(`\x01${metadataParts(metadata).flat(3).join('')}`)
  if (ruleSet) hash.update(`\x01${ruleSetParts(ruleSet).flat(4).join('')}`)
  return hash.digest('binary')
}

export function guidOfDigest(digest: string): string {
  return formatUuid(Buffer.from(digest, 'binary').toString('hex'))
}

/** Converts a GUID to its content digest. An invalid GUID gives a digest that matches no schema. */
export function digestOfGuid(guid: string): string {
  const hex = guid.replaceAll('-', '')
  return /^[\da-f]{32}$/i.test(hex) ? Buffer.from(hex, 'hex').toString('binary') : ''
}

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

function ruleSetParts({ migrationRules = [], domainRules = [] }: RuleSet): unknown[] {
  return [migrationRules.map(ruleParts), domainRules.map(ruleParts)]
}

function ruleParts(rule: DataRule): unknown[] {
  const { name, doc, kind = 'TRANSFORM', mode = 'WRITEREAD', type, tags, params, expr, onSuccess, onFailure } = rule
  const parts = [name, doc, kind, mode, type, sortedSet(tags), sortedEntries(params), expr, onSuccess, onFailure]
  return [...parts.map(part => part ?? ''), rule.disabled ? '\x01' : '']
}
