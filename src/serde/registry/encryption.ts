/**
 * Confluent's serializers run the rules of a schema, and Ottla runs none. If it encoded a record under a schema with an
 * encryption rule, it would store the secret in the clear, and consumers would fail to decrypt the record.
 */
import { FormatError, type ParsedSchema, type ResolvedReference } from '../formats/format.js'
import type { RegisteredSchema } from './registry-calls.js'
import type { DataRule } from './stored/records.js'

const QUOTED_LENGTH_MAX = 100
const refused = new WeakSet<ParsedSchema>()

/** Returns the name of a rule that encrypts records of this schema. Each encoding rule counts, whatever its type. */
export function findEncryptionRule(
  root: RegisteredSchema,
  references: readonly ResolvedReference[],
): string | undefined {
  const { domainRules, encodingRules, enableAt } = Object(root.ruleSet)
  if (enableAt === 'NONE') return undefined
  // A rule with tags applies to the fields that have one of them. A search of the texts finds these, and perhaps more.
  const isTagUsed = (tag: string) =>
    [root.schema, JSON.stringify(Object(root.metadata).tags ?? {}), ...references.map(({ text }) => text)].some(
      text => text.includes(tag) || text.includes(JSON.stringify(tag)),
    )
  const encryptsFields = ({ type, tags }: DataRule) =>
    /^ENCRYPT/i.test(String(type)) && (!Array.isArray(tags) || tags.length === 0 || tags.some(isTagUsed))
  const rule = writeRules(encodingRules)[0] ?? writeRules(domainRules).find(encryptsFields)
  return rule && String(rule.name).slice(0, QUOTED_LENGTH_MAX)
}

/** Makes `encode` throw. The schema is changed in place, so it must not be shared with a schema without the rule. */
export function refuseEncoding(schema: ParsedSchema, rule: string): ParsedSchema {
  schema.encode = () => {
    throw new FormatError(
      `Ottla cannot run the rule '${rule}' of this schema, and would write the data unencrypted. ` +
        "Use one of Confluent's serializers",
    )
  }
  refused.add(schema)
  return schema
}

/** Whether a schema from `SchemaLookup` refuses to encode. It must then replace the same schema from a file. */
export function refusesEncoding(schema: ParsedSchema): boolean {
  return refused.has(schema)
}

function writeRules(rules: unknown): DataRule[] {
  const all: DataRule[] = Array.isArray(rules) ? rules.map(Object) : []
  return all.filter(({ disabled, mode }) => disabled !== true && mode !== 'READ')
}
