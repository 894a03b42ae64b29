/**
 * Detects schemas with an encryption rule, and refuses to encode records with them.
 *
 * Confluent's serializers run the rules of a schema, but Ottla runs none. If Ottla encoded a record with such a schema,
 * it would store the secret unencrypted, and consumers would fail to decrypt the record.
 */
import { type Format, FormatError, type ParsedSchema, type ResolvedReference } from '../formats/format.js'
import { TAGS_PROPERTY } from '../formats/inline-tags.js'
import type { RegisteredSchema } from './registry-calls.js'
import type { DataRule } from './stored/records.js'

const QUOTED_LENGTH_MAX = 100
/** The values of `enableAt` with which Confluent's serializers skip the rules. */
const NOT_IN_CLIENTS = ['GATEWAY', 'SERVER', 'NONE']
const refused = new WeakSet<ParsedSchema>()

/**
 * Returns the name of a rule that encrypts records of this schema, or undefined if there is none. We assume that every
 * rule in `encodingRules` encrypts, whatever its type.
 */
export function findEncryptionRule(
  format: Format,
  root: RegisteredSchema,
  references: readonly ResolvedReference[],
): string | undefined {
  const { domainRules, encodingRules, enableAt } = Object(root.ruleSet)
  if (NOT_IN_CLIENTS.includes(enableAt)) return undefined
  const encryptsFields = ({ type, tags }: DataRule) =>
    /^ENCRYPT/i.test(String(type)) &&
    (!Array.isArray(tags) || tags.length === 0 || usesTags(format, root, references, tags))
  const rule = writeRules(encodingRules)[0] ?? writeRules(domainRules).find(encryptsFields)
  return rule && String(rule.name).slice(0, QUOTED_LENGTH_MAX)
}

/**
 * Returns whether any of `tags` appears in the schema, its references or its metadata. We do not check whether the tag
 * applies to a field that is actually written.
 */
function usesTags(
  format: Format,
  root: RegisteredSchema,
  references: readonly ResolvedReference[],
  tags: readonly string[],
): boolean {
  const isWanted = (tag: unknown) => tags.includes(tag as string)
  const isTagged = (text: string) => {
    try {
      return (root.schemaType === 'PROTOBUF' ? protobufTags(format, text) : jsonTags(text)).some(isWanted)
    } catch {
      // The schema cannot be parsed, for example because it is Avro with comments. So search its text for the tags.
      return tags.some(tag => text.includes(tag))
    }
  }
  const inMetadata = Object.values(Object(Object(root.metadata).tags)).flat()
  return inMetadata.some(isWanted) || isTagged(root.schema) || references.some(({ text }) => isTagged(text))
}

/** Lists the tags anywhere in an Avro or JSON schema. */
function jsonTags(text: string): unknown[] {
  const found: unknown[] = []
  JSON.parse(text, (name, value) => {
    if (name === TAGS_PROPERTY) found.push(value)
    return value
  })
  return found.flat()
}

function protobufTags(format: Format, text: string): string[] {
  const schema = format.parse(text, { lenient: true })
  const tags = schema.inlineTags().flatMap(({ add }) => add)
  // `inlineTags` misses the tags inside Protobuf groups and extensions. If the schema has a group or an extension,
  // treat every string in the schema as a possible tag.
  return /^ *((optional|required|repeated) )?(group|extend) /m.test(schema.text)
    ? tags.concat(schema.text.split('"'))
    : tags
}

/**
 * Makes `schema.encode` throw an error that names the encryption rule. This changes `schema` in place, so the caller
 * must not use the same object for a schema version that has no such rule.
 */
export function refuseEncoding(schema: ParsedSchema, rule: string): ParsedSchema {
  schema.encode = () => {
    throw new FormatError(
      `Ottla cannot run the rule '${rule}' of this schema, and would write the data unencrypted. ` +
        "Use one of Confluent's serializers, or `ottla produce --allow-unencrypted`",
    )
  }
  refused.add(schema)
  return schema
}

/**
 * Returns whether a schema from `SchemaLookup` refuses to encode because of an encryption rule. If so, the caller must
 * use it instead of the same schema from a local file, which would write the data unencrypted.
 */
export function refusesEncoding(schema: ParsedSchema): boolean {
  return refused.has(schema)
}

function writeRules(rules: unknown): DataRule[] {
  const all: DataRule[] = Array.isArray(rules) ? rules.map(Object) : []
  return all.filter(({ disabled, mode }) => disabled !== true && mode !== 'READ')
}
