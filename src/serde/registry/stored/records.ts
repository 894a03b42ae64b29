/** Records of the schemas topic. A null `value` is a tombstone. Subjects include their context: `:.name:subject`. */

import type { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import type { SchemaReference } from '../types.js'
import type { Fields } from './unknown-fields.js'

/** The schemas topic's configs. Each write is flushed: if one were lost, its schema id would be assigned twice. */
export const SCHEMAS_TOPIC_OPTIONS = {
  'cleanup.policy': 'compact',
  'unclean.leader.election.enable': 'false',
  'flush.messages': '1',
}

export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number]

/**
 * The modes of a registry. In FORWARD, Confluent's registry passes writes on to another registry. Ottla can read this
 * mode from the schemas topic, but does not let users set it.
 */
export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT', 'FORWARD'] as const
export type RegistryMode = (typeof MODES)[number]

export interface Metadata {
  readonly tags?: Readonly<Record<string, readonly string[]>> | undefined
  readonly properties?: Readonly<Record<string, string>> | undefined
  readonly sensitive?: readonly string[] | undefined
}

export interface DataRule {
  readonly name?: string | undefined
  readonly doc?: string | undefined
  readonly kind?: string | undefined
  readonly mode?: string | undefined
  readonly type?: string | undefined
  readonly tags?: readonly string[] | undefined
  readonly params?: Readonly<Record<string, string>> | undefined
  readonly expr?: string | undefined
  readonly onSuccess?: string | undefined
  readonly onFailure?: string | undefined
  readonly disabled?: boolean | undefined
}

export const RULE_LISTS = ['migrationRules', 'domainRules', 'encodingRules'] as const
export type RuleList = (typeof RULE_LISTS)[number]

export interface RuleSet {
  readonly migrationRules?: readonly DataRule[] | undefined
  readonly domainRules?: readonly DataRule[] | undefined
  /** The rules for the serialized bytes, such as ENCRYPT_PAYLOAD. */
  readonly encodingRules?: readonly DataRule[] | undefined
  /** Where the rules run, such as CLIENT or GATEWAY. */
  readonly enableAt?: string | undefined
}

export interface SchemaValue {
  readonly id: number
  /** AVRO, JSON, PROTOBUF, or a custom type written by another registry's plugin. */
  readonly schemaType: string
  readonly references: readonly SchemaReference[]
  readonly metadata?: Metadata | undefined
  readonly ruleSet?: RuleSet | undefined
  readonly schema: string
  readonly deleted: boolean
  /** The schema's MD5 hash in Base64. Confluent's registry stores it if it has encrypted sensitive metadata. */
  readonly md5?: string | undefined
  readonly unknownFields?: Fields | undefined
}

export interface ConfigValue {
  readonly alias?: string | undefined
  readonly normalize?: boolean | undefined
  readonly validateFields?: boolean | undefined
  readonly validateNewSchemas?: boolean | undefined
  readonly validateRules?: boolean | undefined
  readonly compatibilityLevel?: CompatibilityLevel | undefined
  readonly compatibilityPolicy?: string | undefined
  readonly compatibilityGroup?: string | undefined
  readonly defaultMetadata?: Metadata | undefined
  readonly overrideMetadata?: Metadata | undefined
  readonly defaultRuleSet?: RuleSet | undefined
  readonly overrideRuleSet?: RuleSet | undefined
}

export interface SchemaRecord {
  readonly type: 'SCHEMA'
  readonly subject: string
  readonly version: number
  readonly value: SchemaValue | null
  /** The timestamp of the Kafka record. Set by the log when it replays the record. */
  readonly timestamp?: number
}

/** A record of a type that we do not know, such as ASSOC. It has no effect, but restores and mirrors copy it. */
export interface UnknownRecord {
  readonly type: 'UNKNOWN'
  /** The key and the value, as JSON text. */
  readonly key: string
  readonly value: string | null
  /** The subject that the key or the value names, or null. */
  readonly subject: string | null
}

export type RegistryRecord =
  | SchemaRecord
  | UnknownRecord
  /** Sets or deletes a subject's config or mode. A null subject means the whole registry. */
  | { readonly type: 'CONFIG'; readonly subject: string | null; readonly value: ConfigValue | null }
  | { readonly type: 'MODE'; readonly subject: string | null; readonly value: { readonly mode: RegistryMode } | null }
  /** Soft-deletes the versions up to and including `version`. */
  | { readonly type: 'DELETE_SUBJECT'; readonly subject: string; readonly version: number }
  /** Removes the soft-deleted versions. */
  | { readonly type: 'CLEAR_SUBJECT'; readonly subject: string | null }
  /** Creates or removes a context. Its name begins with a dot. */
  | { readonly type: 'CONTEXT'; readonly context: string; readonly exists: boolean }
  /**
   * Reserves schema ids up to `id` in the context of `subject`. It is written with each hard deletion, because
   * compaction would remove every other trace of the id. During replay, it also stands in for a damaged record.
   */
  | { readonly type: 'USED_ID'; readonly subject: string; readonly id: number }
