import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import type { CompatibilityLevel, RegistryRecord } from '#src/serde/registry/stored/records.js'
import type { ModelCluster } from '../backup/model-cluster.js'

/**
 * Parses a word into a registry record. `a/1=5:x` is version 1 of subject a, with id 5 and text x. A final `-` marks
 * the version as deleted, and `+` gives it encoding rules. `a=FULL` is a config, and `?a=x` is a record of an unknown
 * type.
 */
function recordOf(word: string): RegistryRecord {
  const [, isUnknown, subject, version, value] = /^(\?)?([^/=]*)(?:\/(\d+))?=(.*)$/.exec(word)! as string[]
  if (isUnknown) return { type: 'UNKNOWN', key: subject!, subject: subject!, value: value! }
  if (!version)
    return { type: 'CONFIG', subject: subject || null, value: { compatibilityLevel: value as CompatibilityLevel } }
  const [, id, schema] = /(\d+):(\w+)/.exec(value!)!
  const rules = word.endsWith('+') && { ruleSet: { encodingRules: [{ name: 'r' }] } }
  const content = { id: Number(id), schemaType: 'AVRO', references: [], schema: schema!, deleted: word.endsWith('-') }
  return { type: 'SCHEMA', subject: subject!, version: Number(version), value: { ...content, ...rules } }
}

export const recordsOf = (words: string) => words.split(' ').filter(Boolean).map(recordOf)

/** Appends one registry record per word to the topic `_schemas`. Creates the topic if it does not exist. */
export function writeSchemas(cluster: ModelCluster, words: string): void {
  const [log] = cluster.topics.get('_schemas')?.logs ?? cluster.create('_schemas', 1, { 'cleanup.policy': 'compact' })
  for (const { key, value } of recordsOf(words).map(encodeRecord)) log!.write([`${key}=${value}`])
}
