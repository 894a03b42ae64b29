/**
 * Saves a schema registry whose topic cannot be read, such as a hosted one. The schemas are read through its API and
 * saved as a `_schemas` topic, so a restore needs no special case.
 */
import { isDeepStrictEqual } from 'node:util'
import { buildBatch } from '#protocol/records/build.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import {
  callRegistry,
  getList,
  getSchema,
  nullFor,
  type RegistryAccess,
  segment,
  unexpected,
} from '../../../serde/registry/registry-calls.js'
import { GLOBAL_SCOPE, qualify } from '../../../serde/registry/state/subject-name.js'
import { decodeRecord } from '../../../serde/registry/stored/decode.js'
import { encodeRecord } from '../../../serde/registry/stored/encode.js'
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import { configPath, listVersions, mapInGroups } from '../../../serde/registry/subjects.js'
import { checksumOf } from '../format/index-pages.js'
import type { SavedTopic } from '../format/manifest.js'
import { newLogId } from '../log-copy.js'
import type { ObjectWriter } from '../object-writer.js'

/** Saves the schemas as a topic, or returns `previous` if they are unchanged. Rejects with HttpError. */
export async function saveRegistry(
  registry: RegistryAccess,
  previous: SavedTopic | undefined,
  writer: ObjectWriter,
  timeMs: number,
): Promise<SavedTopic> {
  const records = await readRegistry(registry)
  const bytes = Buffer.concat(
    records.map((record, baseOffset) => {
      return buildBatch({ baseOffset, partitionLeaderEpoch: 0, records: [{ timestamp: 0, ...encodeRecord(record) }] })
    }),
  )
  const endOffset = records.length
  // Unlike for a real partition, `crc` covers all batches. So an equal value means that the registry is unchanged.
  const lastBatch = endOffset === 0 ? null : { endOffset, leaderEpoch: 0, crc: checksumOf(bytes) }
  if (previous !== undefined && previous.partitions[0]?.lastBatch?.crc === lastBatch?.crc) return previous
  const log = newLogId()
  const sizes = { bytes: bytes.length, firstBytes: bytes.length }
  const transactions = { openTransactions: [], lateCommits: [] }
  const after = { log, startOffset: 0, endOffset, leaderEpoch: 0, lastBatch, timeMs, ...sizes, ...transactions }
  if (endOffset > 0) await writer.add('compacted', { log, baseOffset: 0, endOffset, maxTimestamp: 0, bytes, after })
  return {
    name: SCHEMAS_TOPIC,
    id: null,
    replicationFactor: 3,
    options: { 'cleanup.policy': 'compact' },
    inherited: {},
    partitions: [after],
  }
}

/** Reads all schemas and settings through the API, as records of `_schemas`. Rejects with HttpError. */
export async function readRegistry(registry: RegistryAccess): Promise<RegistryRecord[]> {
  // List twice: the prefix :*: selects all contexts, but not every registry supports it.
  const lists = ['', '&subjectPrefix=%3A*%3A'].map(query => getList<string>(registry, `/subjects?deleted=true${query}`))
  const [plain, all] = await Promise.all([lists[0]!, lists[1]!.catch(nullFor(400, 404, 422))])
  const subjects = [...new Set([...plain, ...(all ?? [])].map(String))].sort()
  const contexts = new Set(subjects.flatMap(subject => /^:(\.[^:]+):/.exec(subject)?.[1] ?? []))
  const versions = (await mapInGroups(subjects, subject => readSchemas(registry, subject))).flat()
  const settings = await mapInGroups([null, ...subjects], subject => readSettings(registry, subject))
  const scopes = [GLOBAL_SCOPE, ...[...contexts].map(context => qualify('', context))]
  // Not every registry has settings for contexts, and a user who may read all subjects may lack access to them.
  const shared = await mapInGroups(scopes, scope => readSettings(registry, scope).catch(nullFor(400, 403, 422)))
  return [
    ...[...contexts].map(context => ({ type: 'CONTEXT', context, exists: true }) as const),
    // Sort by id, so that each schema comes after those that it refers to.
    ...versions.sort((a, b) => a.id - b.id).map(({ record }) => record),
    ...settings.flat(),
    ...shared.flatMap(records => records ?? []),
  ]
}

async function readSchemas(registry: RegistryAccess, subject: string) {
  const live = new Set(await listVersions(registry, subject, false).catch(nullFor(404)))
  const found: { readonly id: number; readonly record: RegistryRecord }[] = []
  for (const version of (await listVersions(registry, subject, true).catch(nullFor(404))) ?? []) {
    const path = `/subjects/${segment(subject)}/versions/${version}?deleted=true`
    const schema = await getSchema(registry, path).catch(nullFor(404))
    if (schema === null) continue
    // The registry derives `guid` and `schemaTags` from the schema, so they are not stored.
    const value = { ...schema, guid: undefined, schemaTags: undefined, subject, version, deleted: !live.has(version) }
    found.push({ id: Number(schema.id), record: recordOf({ keytype: 'SCHEMA', subject, version, magic: 1 }, value) })
  }
  return found
}

async function readSettings(registry: RegistryAccess, subject: string | null): Promise<RegistryRecord[]> {
  // Without its own config, the default context reports the registry's default, although that of GLOBAL_SCOPE applies.
  const path = configPath(subject) + (subject === null ? '?defaultToGlobal=true' : '')
  const config = await callRegistry<object | null>(registry, 'GET', path).catch(nullFor(404))
  if (subject === GLOBAL_SCOPE && isDeepStrictEqual(config, { compatibilityLevel: 'BACKWARD' })) return []
  return config === null ? [] : [recordOf({ keytype: 'CONFIG', subject, magic: 0 }, { ...config, subject })]
}

/** Converts an API response to a record of `_schemas`, which has the same fields. Throws if it is invalid. */
function recordOf(key: object, value: object): RegistryRecord {
  const record = decodeRecord(JSON.stringify(key), JSON.stringify(value), 0)
  if (record === null || record.type === 'UNREADABLE') throw unexpected()
  return record
}
