/** Decodes the records of the schemas topic, as written by Karapace or by any version of Confluent's registry. */

import { isObject } from '../../../base/objects.js'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import type { SchemaReference } from '../types.js'
import { USED_ID_PREFIX } from './encode.js'
import {
  type ConfigValue,
  type DataRule,
  type Metadata,
  MODES,
  type RegistryRecord,
  type RuleSet,
  type SchemaValue,
} from './records.js'
import { type Fields, isTooDeep, unknownFieldsOf } from './unknown-fields.js'

const INT_MAX = 2 ** 31 - 1
/** The fields of a record's value that only repeat its key, offset or timestamp. They are not part of the content. */
const RECORD_FIELDS = ['subject', 'offset', 'ts']
const SCHEMA_FIELDS = ['version', 'id', 'schemaType', 'references', 'metadata', 'ruleSet', 'schema', 'deleted', 'md5']

/** A damaged record. */
export interface Unreadable {
  readonly type: 'UNREADABLE'
  readonly reason: string
  /** The record's subject, or the empty string if the subject is unreadable. */
  readonly subject: string
  /** The record's schema id: 'unknown' if it is unreadable, and 'none' if this is not a schema record. */
  readonly id: number | 'unknown' | 'none'
}

type Read<T> = (value: unknown) => T

/** Decodes a record of the schemas topic. Returns null if it has no effect. Never throws. */
export function decodeRecord(
  key: string | null,
  value: string | null,
  timestamp: number,
): RegistryRecord | Unreadable | null {
  try {
    const fields = parse(key ?? '')
    if (fields.keytype === 'NOOP' && !String(fields.subject).startsWith(USED_ID_PREFIX)) return null
    // Old versions of Karapace write a tombstone as an empty value.
    const content = value === null || value === '' || value === 'null' ? null : parse(value)
    const record = readRecord(fields, content, timestamp)
    if (record !== undefined) return record
    const subject = fields.subject ?? content?.subject
    return {
      type: 'UNKNOWN',
      key: key!,
      value: content && value,
      subject: typeof subject === 'string' ? subject : null,
    }
  } catch (error) {
    return salvage(key ?? '', value ?? '', error instanceof SyntaxError ? 'invalid JSON' : (error as Error).message)
  }
}

/** Finds the subject and the schema id in the text of a record that cannot be interpreted. */
export function salvage(key: string, value: string, reason: string): Unreadable {
  const subject = /"subject"\s*:\s*"([^"]*)"/.exec(key + value)?.[1] ?? ''
  const isSchema = value !== '' && (key.includes('"SCHEMA"') || /"schema"\s*:/.test(value))
  // Require a delimiter after the id, because a truncated record may have lost its last digits.
  const id = Number(/"id"\s*:\s*"?(\d{1,10})[\s",}]/.exec(value)?.[1])
  if (!isSchema) return { type: 'UNREADABLE', reason, subject, id: 'none' }
  return { type: 'UNREADABLE', reason, subject, id: id <= INT_MAX ? id : 'unknown' }
}

/** Decodes a record of the schemas topic. Returns null if it has no effect, and undefined if its type is unknown. */
function readRecord(key: Fields, value: Fields | null, timestamp: number): RegistryRecord | null | undefined {
  const type = key.keytype
  const subject = optional(key.subject, text) ?? null
  switch (type) {
    case 'SCHEMA':
      if ((optional(key.magic, natural) ?? 0) > 1) throw new Error('unknown magic')
      return {
        type,
        subject: subject ?? '',
        version: natural(key.version),
        value: value && readSchema(value),
        timestamp,
      }
    case 'CONFIG':
      return { type, subject, value: value && readConfig(value) }
    case 'MODE':
      return { type, subject, value: value && { mode: oneOf(MODES, value.mode) } }
    case 'DELETE_SUBJECT':
      return value && { type, subject: subject ?? '', version: natural(value.version) }
    case 'CLEAR_SUBJECT':
      return value && { type, subject }
    case 'CONTEXT':
      return { type, context: text(key.context), exists: value !== null }
    case 'NOOP':
      return value && { type: 'USED_ID', subject: subject!.slice(USED_ID_PREFIX.length), id: natural(value.id) }
    default:
      return typeof type === 'string' ? undefined : expected('a key type')
  }
}

const NO_REFERENCES: readonly SchemaReference[] = []

function readSchema(value: Fields): SchemaValue {
  const unknownFields = readUnknown(value, [...RECORD_FIELDS, ...SCHEMA_FIELDS])
  return {
    id: natural(value.id),
    schemaType: optional(value.schemaType, text) || 'AVRO',
    references: optional(value.references, listOf(readReference)) ?? NO_REFERENCES,
    metadata: optional(value.metadata, readMetadata),
    ruleSet: optional(value.ruleSet, readRuleSet),
    schema: optional(value.schema, text) ?? '',
    deleted: optional(value.deleted, flag) ?? false,
    md5: optional(value.md5, text),
    ...(Object.keys(unknownFields).length > 0 && { unknownFields }),
  }
}

function readReference(value: unknown): SchemaReference {
  const { name, subject, version, ...rest } = object(value)
  return {
    name: text(name ?? ''),
    subject: text(subject ?? ''),
    version: version === -1 ? -1 : natural(version),
    ...readUnknown(rest, []),
  }
}

function readConfig(value: Fields): ConfigValue {
  return pick<ConfigValue>(unknownFieldsOf(value, RECORD_FIELDS), {
    alias: text,
    normalize: flag,
    validateFields: flag,
    validateNewSchemas: flag,
    validateRules: flag,
    compatibilityLevel: level => oneOf(COMPATIBILITY_LEVELS, level),
    compatibilityPolicy: text,
    compatibilityGroup: text,
    defaultMetadata: readMetadata,
    overrideMetadata: readMetadata,
    defaultRuleSet: readRuleSet,
    overrideRuleSet: readRuleSet,
  })
}

function readMetadata(value: unknown): Metadata {
  return pick<Metadata>(value, { tags: mapOf(listOf(text)), properties: mapOf(text), sensitive: listOf(text) })
}

function readRuleSet(value: unknown): RuleSet {
  const rules = listOf(readRule)
  return pick<RuleSet>(value, { migrationRules: rules, domainRules: rules, encodingRules: rules, enableAt: text })
}

function readRule(value: unknown): DataRule {
  return pick<DataRule>(value, {
    name: text,
    doc: text,
    kind: text,
    mode: text,
    type: text,
    tags: listOf(text),
    params: mapOf(text),
    expr: text,
    onSuccess: text,
    onFailure: text,
    disabled: flag,
  })
}

/**
 * Copies an object, and validates each field that has a reader in `readers`. Other fields are copied unchanged. Null
 * fields are omitted.
 */
function pick<T>(value: unknown, readers: { readonly [K in keyof T]-?: Read<T[K]> }): T {
  const fields = object(value)
  const present = Object.entries<Read<unknown>>(readers).filter(([name]) => fields[name] != null)
  const known = Object.fromEntries(present.map(([name, read]) => [name, read(fields[name])]))
  return { ...known, ...readUnknown(fields, Object.keys(readers)) } as T
}

function readUnknown(fields: Fields, known: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(unknownFieldsOf(fields, known)).filter(([, value]) => !isTooDeep(value)))
}

function parse(json: string): Fields {
  return object(JSON.parse(json.startsWith('\ufeff') ? json.slice(1) : json))
}

function optional<T>(value: unknown, read: Read<T>): T | undefined {
  return value == null ? undefined : read(value)
}

function listOf<T>(read: Read<T>): Read<T[]> {
  return value => (Array.isArray(value) ? value.map(read) : expected('a list'))
}

function mapOf<T>(read: Read<T>): Read<Record<string, T>> {
  return value =>
    Object.fromEntries(
      Object.entries(object(value)).flatMap(([name, each]) => (each === null ? [] : [[name, read(each)]])),
    )
}

function object(value: unknown): Fields {
  return isObject(value) ? value : expected('an object')
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : expected('a string')
}

function flag(value: unknown): boolean {
  return typeof value === 'boolean' ? value : expected('true or false')
}

function natural(value: unknown): number {
  const number = typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : (value as number)
  return Number.isInteger(number) && number >= 0 && number <= INT_MAX ? number : expected('an integer from 0 to 2^31-1')
}

function oneOf<T>(values: readonly T[], value: unknown): T {
  return values.find(each => each === value) ?? expected(`one of ${values.join(', ')}`)
}

function expected(what: string): never {
  throw new Error(`expected ${what}`)
}
