/** Plans a restore into a running cluster. It reads the backup and the cluster, and changes neither. */
import { sum } from '../../base/lists.js'
import type { CopyWriter } from '../../config/copy-writer.js'
import { readCopyWriters, requireCopySupport } from '../../kafka-client/copies/copy-topics.js'
import { Failure } from '../../kafka-client/failure.js'
import { findTopics } from '../../kafka-client/partitions.js'
import { abridged } from '../../runtime/text.js'
import { isNamedBy } from '../backup/format/keys.js'
import { isOfSecuredCluster } from '../backup/format/manifest.js'
import { narrowSource, type Source } from '../backup/restore/source.js'
import { Changes } from '../transfer/changes.js'
import type { SavedTopic } from '../transfer/saved.js'
import type { SchemaPlan } from '../transfer/schemas.js'
import { isSelected } from '../transfer/source/selection.js'
import { adaptTopic, describeTarget, type TargetCluster, type TopicSettings } from '../transfer/topic-options.js'
import { BackupFinder, type FoundBackup, selectTopics } from './find-backup.js'
import { planGroups, type RestoredGroup } from './groups.js'
import { areSealed, formatIdentity, hashSet, parseIdentity, type RestoreIdentity } from './identity.js'
import type { TopicRestoreJob } from './job.js'
import { planNamedSchemas } from './named-schemas.js'

const OPEN_TARGET =
  'the backup is of a secured cluster, but the target needs no login, and gets no ACLs. Check who can reach it'

export interface ExistingTopic {
  readonly name: string
  readonly id: string
  readonly writer: CopyWriter | undefined
}

export interface PlannedTopic extends TopicSettings {
  /** The topic's name in the cluster. */
  readonly name: string
  readonly saved: SavedTopic
  readonly partitions: readonly { readonly bytes: number }[]
  readonly bytes: number
  /** The topic that had this name in the cluster when the plan was made. */
  readonly existing: ExistingTopic | undefined
}

export interface TopicRestorePlan {
  readonly source: Source
  readonly target: TargetCluster
  /** The name of the copy writer. */
  readonly identity: string
  /** How far an earlier command has come. If the restore is 'sealed', only the release of some topics remains. */
  readonly stage: 'new' | 'unfinished' | 'sealed'
  readonly topics: readonly PlannedTopic[]
  readonly groups: readonly RestoredGroup[]
  readonly schemas: SchemaPlan | null
  readonly notes: readonly string[]
  readonly warnings: readonly string[]
}

export async function planTopicRestore(job: TopicRestoreJob): Promise<TopicRestorePlan> {
  const { client, store, signal } = job
  await requireCopySupport(client)
  const target = await describeTarget(client)
  const existing = await findExisting(job)
  const { found, identity } = await chooseBackup(job, [...existing.values()])
  const selected = selectTopics(found.manifest, job)
  const stage = findStage(job, found, formatIdentity(identity), existing)
  const atMs =
    identity.cut === undefined ? Math.max(job.at?.timeMs ?? Infinity, found.name.timeMs) : Number(identity.cut)
  const source = await narrowSource(store, found, { topics: selected, atMs, schemaTopic: null }, signal)
  const changes = new Changes()
  const choices = { replicationFactor: Number(identity.factor) || null, keepsOldRecords: identity.keep !== undefined }
  const topics = source.manifest.topics.map((saved): PlannedTopic => {
    const name = job.as ?? saved.name
    const partitions = saved.partitions.map(({ log }) => ({ bytes: source.bytes.get(log) ?? 0 }))
    const settings = adaptTopic(target, { ...saved, name }, choices, changes)
    const bytes = sum(partitions.map(one => one.bytes))
    return { name, saved, partitions, bytes, existing: existing.get(name), ...settings }
  })
  const groups = job.restoresGroups ? await planGroups(job, source.manifest.groups, changes) : []
  const schemas = job.restoresSchemas && stage !== 'sealed' ? await planNamedSchemas(job, found.manifest, source) : null
  const lacksGroups = job.restoresGroups && found.manifest.selection.without.includes('groups')
  const warnings = [
    ...found.warnings,
    ...(lacksGroups ? ['this backup has no consumer group offsets'] : []),
    ...(isOfSecuredCluster(found.manifest) && !client.isSecured ? [OPEN_TARGET] : []),
  ]
  const notes = [...source.notes, ...changes.lines, ...(schemas?.notes ?? [])]
  return { source, target, identity: formatIdentity(identity), stage, topics, groups, schemas, notes, warnings }
}

/** Finds the cluster's topics whose names the restore may need. */
async function findExisting({ client, selection, as }: TopicRestoreJob): Promise<Map<string, ExistingTopic>> {
  const all = await findTopics(client, null)
  const topics = all.filter(({ name }) => (as === null ? isSelected(selection, name) : name === as))
  const writers = await readCopyWriters(
    client,
    topics.map(({ name }) => name),
  )
  return new Map(topics.map(({ name, id }) => [name, { name, id, writer: writers.get(name) }]))
}

/** Takes the backup of an unfinished restore of these topics, or else searches for one. */
async function chooseBackup(job: TopicRestoreJob, existing: readonly ExistingTopic[]) {
  const from = job.as === null ? undefined : job.selection.topics[0]
  for (const { name, writer } of existing) {
    const identity = parseIdentity(writer)
    if (identity !== null && identity.from === from) return { identity, found: await findAgain(job, name, identity) }
  }
  const found = await new BackupFinder(job).find()
  const { at, replicationFactor } = job
  const identity: RestoreIdentity = {
    backup: found.name.id,
    ...(at && { at: at.text }),
    ...(at && at.timeMs < found.name.timeMs && { cut: String(at.timeMs), topics: hashTopics(job, found) }),
    ...(from && { from }),
    ...(replicationFactor && { factor: String(replicationFactor) }),
    ...(job.keepsOldRecords && { keep: 'true' }),
  }
  return { identity, found }
}

/** Finds the backup of an unfinished restore. Throws if a flag of this command contradicts that restore. */
async function findAgain(job: TopicRestoreJob, topic: string, identity: RestoreIdentity): Promise<FoundBackup> {
  const refuse = (reason: string) =>
    new Failure(
      `a restore of topic '${topic}' from backup ${identity.backup} is unfinished, ${reason}. ` +
        'To start anew, delete its topics with `ottla topics delete`',
    )
  const found = await new BackupFinder({ ...job, backup: identity.backup }).find().catch(error => {
    throw error instanceof Failure && !job.signal.aborted ? refuse(`but ${error.message}`) : error
  })
  const contradictions = {
    '--backup': job.backup !== null && !isNamedBy(found.name, job.backup),
    '--at': job.at !== null && job.at.text !== identity.at,
    '--replication-factor': job.replicationFactor !== null && String(job.replicationFactor) !== identity.factor,
    '--keep-old-records': job.keepsOldRecords && identity.keep === undefined,
  }
  for (const [flag, isDifferent] of Object.entries(contradictions)) {
    if (isDifferent) throw refuse(`and it began without this ${flag}. To continue it, leave out the flag`)
  }
  if (identity.topics !== undefined && identity.topics !== hashTopics(job, found)) {
    throw refuse('and it cuts several topics at one time. To continue it, name the same topics as before')
  }
  return found
}

function hashTopics(job: TopicRestoreJob, { manifest }: FoundBackup): string {
  return hashSet(selectTopics(manifest, job).map(({ name }) => name))
}

/** Finds out how far the restore has come. Throws if another topic has one of the names. */
function findStage(
  job: TopicRestoreJob,
  found: FoundBackup,
  identity: string,
  existing: ReadonlyMap<string, ExistingTopic>,
): TopicRestorePlan['stage'] {
  const selected = selectTopics(found.manifest, job)
  const present = selected.flatMap(({ name }) => existing.get(job.as ?? name) ?? [])
  for (const { name, writer } of present) {
    if (writer === undefined || (writer.kind === 'restore' && writer.name === identity)) continue
    const owner = writer.kind === 'restore' ? 'another unfinished restore' : `mirror '${writer.name}'`
    throw new Failure(`topic '${name}' belongs to ${owner}. To restore beside it, choose a name with --as`)
  }
  const writers = present.flatMap(({ writer }) => writer ?? [])
  const ids = present.map(({ id }) => id)
  if (present.length === selected.length && areSealed(writers, ids)) return 'sealed'
  const obstacles = present.filter(({ writer }) => writer === undefined)
  if (obstacles.length > 0 && !job.waitsForDeletion) throw explainObstacles(job, found, obstacles)
  return writers.length > 0 ? 'unfinished' : 'new'
}

function explainObstacles(job: TopicRestoreJob, found: FoundBackup, obstacles: readonly ExistingTopic[]): Failure {
  const { name, id } = obstacles[0]!
  const fact =
    obstacles.length === 1 ? `topic '${name}' exists` : `topics ${abridged(obstacles.map(one => one.name))} exist`
  const refusal = `${fact}, and a restore never overwrites a topic`
  if (job.as !== null) return new Failure(`${refusal}. Choose another name with --as`)
  const selected = selectTopics(found.manifest, job)
  const isOther = selected.some(saved => saved.name === name && saved.id !== id)
  const sentences = [
    refusal,
    isOther &&
      `Topic '${name}' is not the one in backup ${found.name.id}: a client or an earlier restore has created it`,
    ...found.warnings.slice(0, 3).map(warning => `Note that ${warning}`),
    obstacles.length < selected.length && 'To restore only the others, add --exclude',
    'To restore one topic under another name, add --as NAME',
    'To give up the present records, delete the topic. If clients keep creating it again, add --wait-for-delete',
  ]
  return new Failure(sentences.filter(Boolean).join('. '))
}
