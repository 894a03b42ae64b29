/** Finds the schemas that the restored records name, in a prefix of a key or value, or in a header. */
import type { StoredRecord } from '#protocol/records/reader.js'
import { entryOf, sum } from '../../base/lists.js'
import { isOtherCluster, readIdentity } from '../../kafka-client/cluster-identity.js'
import { Failure, nullIfFailure } from '../../kafka-client/failure.js'
import { ID_HEADERS, readSchemaId, type SchemaId } from '../../serde/framing.js'
import { isDamage } from '../backup/format/document.js'
import type { BackupManifest } from '../backup/format/manifest.js'
import { readBatches } from '../backup/format/read-batches.js'
import { readSavedSchemas, visitRecords } from '../backup/format/saved-schemas.js'
import type { Source } from '../backup/restore/source.js'
import { savedIdentityOf } from '../backup/saved-identity.js'
import { listSchemaIds, SchemaIdSampler } from '../transfer/schema-ids.js'
import { replayRecords } from '../transfer/schema-merge.js'
import { planSchemas, type SchemaPlan } from '../transfer/schemas.js'
import { openSchemasWriter } from '../transfer/schemas-writer.js'
import type { TopicRestoreJob } from './job.js'

const SHOWN_CONFLICTS_MAX = 5
const REMEDY = 'To restore the records without their schemas, add --without schemas'

/** Plans the schemas of `source`, which is a part of the backup `whole`. Throws if one conflicts with the cluster. */
export async function planNamedSchemas(
  job: TopicRestoreJob,
  whole: BackupManifest,
  source: Source,
): Promise<SchemaPlan> {
  const topics = source.manifest.topics.map(({ name }) => ({ name, as: job.as ?? name }))
  const saved = await readSavedSchemas(job, whole).catch(error => {
    throw isDamage(error) ? new Failure(`${error.message}. ${REMEDY}`) : addRemedy(error)
  })
  const plan = (wanted: readonly SchemaId[]) => {
    const ids = new Set(wanted.filter(id => typeof id === 'number'))
    const guids = new Set(wanted.filter(id => typeof id === 'string'))
    return planSchemas(job.client, saved, { ids, guids, topics }, job.clock)
  }
  const known = listSchemaIds(replayRecords(saved))
  await expectNoForeignIds(job, source, known)
  // Usually the cluster still has all schemas. The records are read only if they can make a difference.
  const [least, most] = [await plan([]), await plan([...known])]
  const isSame = least.additions.length === most.additions.length && least.conflicts.length === most.conflicts.length
  const chosen = isSame ? least : await plan(await findNamed(job, source, known))
  if (chosen.conflicts.length === 0) return chosen
  const conflicts = chosen.conflicts.slice(0, SHOWN_CONFLICTS_MAX).join(' ')
  throw new Failure(`a restore never overwrites a schema. ${conflicts} ${REMEDY}`)
}

/** Collects only `known` ids, because any bytes can look like an id. */
async function findNamed(job: TopicRestoreJob, source: Source, known: ReadonlySet<SchemaId>): Promise<SchemaId[]> {
  const named = new Set<SchemaId>()
  const add = (bytes: Uint8Array | null) => {
    const id = bytes && readSchemaId(bytes)
    if (id !== null && known.has(id)) named.add(id)
  }
  const totalBytes = sum([...source.bytes.values()])
  const visit = (record: StoredRecord) => {
    for (const part of ['key', 'value'] as const) {
      add(record.headers.findLast(({ key }) => key === ID_HEADERS[part])?.value ?? record[part])
    }
  }
  const onBytes = (bytes: number) => job.onProgress({ step: 'schemas', bytes, totalBytes })
  await visitRecords(job, source.manifest, visit, onBytes).catch(error => Promise.reject(addRemedy(error)))
  return [...named]
}

/** Throws if the records have ids that the backup lacks, and that another cluster uses for its own schemas. */
async function expectNoForeignIds(job: TopicRestoreJob, source: Source, known: ReadonlySet<SchemaId>) {
  const { manifest } = source
  const isUnknown = (id: SchemaId) => typeof id === 'number' && !known.has(id)
  const listed = manifest.topics.flatMap(({ name, schemaIds = [] }) => schemaIds.map(id => ({ name, id })))
  const hasUnknown = listed.some(({ id }) => isUnknown(id))
  // A manifest may list only some of the ids, or none. Reading the records takes long, so we do that only if the backup
  // has no schemas at all, as with an external registry.
  const mustSample = known.size === 0
  if (!hasUnknown && !mustSample) return

  const reading = listTakenIds(job, manifest)
  // Without any sign of such ids, a restore does not require access to the cluster's registry.
  const taken = await (hasUnknown ? reading : reading.catch(nullIfFailure))
  const foreign = new Set(taken?.filter(isUnknown))
  if (foreign.size === 0) return

  const isForeign = ({ id }: { id: SchemaId }) => foreign.has(id)
  const clash = listed.find(isForeign) ?? (mustSample ? await sampleIds(job, source) : []).find(isForeign)
  if (clash === undefined) return
  throw new Failure(
    `topic '${clash.name}' has records with the schema id ${clash.id}. The backup lacks that schema, and the id may ` +
      `mean another one in this cluster. ${REMEDY}`,
  )
}

/** Lists the ids in the cluster's registry. Returns none for the cluster that the backup is of. */
async function listTakenIds({ client, clock, signal }: TopicRestoreJob, manifest: BackupManifest): Promise<SchemaId[]> {
  if (!isOtherCluster(savedIdentityOf(manifest), await readIdentity(client))) return []
  const { reader } = await openSchemasWriter(client, clock, signal)
  await reader.read()
  return [...listSchemaIds(reader.log.content)]
}

async function sampleIds(job: TopicRestoreJob, source: Source) {
  const samplers = new Map<string, SchemaIdSampler>()
  const totalBytes = sum([...source.bytes.values()])
  let bytes = 0
  for await (const batches of readBatches(job.store, source.manifest, job.signal)) {
    job.signal.throwIfAborted()
    entryOf(samplers, batches.topic.name, () => new SchemaIdSampler()).add(batches.bytes)
    bytes += batches.bytes.length
    job.onProgress({ step: 'schemas', bytes, totalBytes })
  }
  return [...samplers].flatMap(([name, { ids }]) => ids.map(id => ({ name, id })))
}

function addRemedy(error: unknown): unknown {
  return error instanceof Failure ? new Failure(`${error.message}. ${REMEDY}`, error.status, error.code) : error
}
