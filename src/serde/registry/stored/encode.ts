/** Encodes records exactly like Confluent's registry. Compaction only works if the keys match byte for byte. */
import type {
  ConfigValue,
  DataRule,
  Metadata,
  RegistryRecord,
  RuleSet,
  SchemaRecord,
  UnknownRecord,
} from './records.js'
import { unknownFieldsOf } from './unknown-fields.js'

/** USED_ID is stored as a NOOP record whose subject has this prefix. Other registries skip it. */
export const USED_ID_PREFIX = 'ottla.used.id:'
const TENANT = 'default'

export interface EncodedRecord {
  readonly key: Buffer
  readonly value: Buffer | null
}

export function encodeRecord(record: RegistryRecord): EncodedRecord {
  if (record.type === 'UNKNOWN') {
    return { key: Buffer.from(record.key), value: record.value === null ? null : Buffer.from(record.value) }
  }
  const value = encodeValue(record)
  return { key: Buffer.from(encodeKey(record)), value: value === null ? null : Buffer.from(jsonText(value)) }
}

export function encodeKey(record: RegistryRecord): string {
  const keytype = record.type
  switch (keytype) {
    case 'SCHEMA':
      return jsonText({ keytype, subject: record.subject || undefined, version: record.version, magic: 1 })
    case 'CONTEXT':
      return jsonText({ keytype, tenant: TENANT, context: record.context, magic: 0 })
    case 'UNKNOWN':
      return record.key
    case 'USED_ID':
      return jsonText({ keytype: 'NOOP', subject: USED_ID_PREFIX + record.subject, magic: 0 })
    default:
      return jsonText({ keytype, subject: record.subject || undefined, magic: 0 })
  }
}

/** Prints JSON like Jackson, which escapes surrogates and writes hexadecimal digits in upper case. */
function jsonText(value: object): string {
  return JSON.stringify(value).replace(/\\\\|\\u[0-9a-f]{4}|[\ud800-\udfff]/g, found => {
    if (found.length === 2) return found
    return `\\u${(found.length === 1 ? found.charCodeAt(0).toString(16) : found.slice(2)).toUpperCase()}`
  })
}

function encodeValue(record: Exclude<RegistryRecord, UnknownRecord>): object | null {
  switch (record.type) {
    case 'SCHEMA':
      return encodeSchema(record)
    case 'CONFIG':
      return record.value && encodeConfig(record.subject, record.value)
    case 'MODE':
      return record.value && filled({ subject: record.subject, mode: record.value.mode })
    case 'DELETE_SUBJECT':
      return filled({ subject: record.subject, version: record.version })
    case 'CLEAR_SUBJECT':
      return filled({ subject: record.subject })
    case 'CONTEXT':
      return record.exists ? { tenant: TENANT, context: record.context } : null
    case 'USED_ID':
      return { id: record.id }
  }
}

function encodeSchema({ subject, version, value }: SchemaRecord): object | null {
  if (value === null) return null
  return withUnknown(value.unknownFields ?? {}, {
    subject,
    version,
    id: value.id,
    md5: value.md5,
    schemaType: value.schemaType,
    references: value.references.map(each =>
      withUnknown(each, { name: each.name, subject: each.subject, version: each.version }),
    ),
    metadata: encodeMetadata(value.metadata),
    ruleSet: encodeRuleSet(value.ruleSet),
    schema: value.schema,
    deleted: value.deleted,
  })
}

function encodeConfig(subject: string | null, value: ConfigValue): object {
  return withUnknown(value, {
    subject,
    alias: value.alias,
    normalize: value.normalize,
    validateFields: value.validateFields,
    validateNewSchemas: value.validateNewSchemas,
    validateRules: value.validateRules,
    compatibilityLevel: value.compatibilityLevel,
    compatibilityPolicy: value.compatibilityPolicy,
    compatibilityGroup: value.compatibilityGroup,
    defaultMetadata: encodeMetadata(value.defaultMetadata),
    overrideMetadata: encodeMetadata(value.overrideMetadata),
    defaultRuleSet: encodeRuleSet(value.defaultRuleSet),
    overrideRuleSet: encodeRuleSet(value.overrideRuleSet),
  })
}

function encodeMetadata(value: Metadata | undefined): object | undefined {
  return (
    value &&
    withUnknown(value, { tags: mapOf(value.tags), properties: mapOf(value.properties), sensitive: value.sensitive })
  )
}

function encodeRuleSet(value: RuleSet | undefined): object | undefined {
  return (
    value &&
    withUnknown(value, {
      migrationRules: value.migrationRules?.map(encodeRule),
      domainRules: value.domainRules?.map(encodeRule),
      encodingRules: value.encodingRules?.map(encodeRule),
      enableAt: value.enableAt,
    })
  )
}

function encodeRule(rule: DataRule): object {
  const { name, doc, kind, mode, type, tags, params, expr, onSuccess, onFailure, disabled = false } = rule
  return withUnknown(rule, {
    name,
    doc,
    kind,
    mode,
    type,
    tags,
    params: mapOf(params),
    expr,
    onSuccess,
    onFailure,
    disabled,
  })
}

function mapOf(map: object | undefined): object | undefined {
  return Object.keys(map ?? {}).length === 0 ? undefined : map
}

/** Returns the non-empty fields of `known`, followed by the fields of `source` that `known` does not list. */
function withUnknown(source: object, known: object): object {
  return { ...filled(known), ...unknownFieldsOf(source, Object.keys(known)) }
}

/** Returns a copy without the fields that are null, empty strings or empty lists. */
function filled(fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value != null && value.length !== 0))
}
