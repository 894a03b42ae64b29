/** Compares which topics exist, and their partitions and options. */

import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { COPY_WRITER_OPTION, parseCopyWriter } from '../../../config/copy-writer.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import { Failure, refusal } from '../../../kafka-client/failure.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { withoutKafkaFlushDefault } from '../../transfer/adapt-options.js'
import { differingConfigs, type LiveConfigs, readLiveConfigs } from '../../transfer/compare/configs.js'
import { listTopics } from '../../transfer/compare/findings.js'
import type { SavedTopic } from '../../transfer/saved.js'
import { isSelected } from '../../transfer/source/selection.js'
import { nullIfDamaged } from '../format/document.js'
import { listBackups, readManifest } from '../format/manifest.js'
import type { Context } from './context.js'

const EARLIER_BACKUPS_MAX = 20

export interface TopicPair {
  readonly live: Topic
  /** The topic in the backup. Undefined if the backup lacks it. */
  readonly saved: SavedTopic | undefined
  readonly options: LiveConfigs | undefined
  /** Whether the source has the topic under a new id. It may be restored or unrelated, so no difference is wrong. */
  readonly isRecreated: boolean
  readonly isMirrored: boolean
}

/** Compares the topics and their settings. Resolves with the pairs whose records are to be compared. */
export async function compareTopics(context: Context, store: ObjectStore): Promise<TopicPair[]> {
  const { client, manifest, findings, isSource } = context
  const unpaired = new Map(manifest.topics.map(topic => [topic.name, topic]))
  const everything = { topics: [], exclude: [] }
  const isWanted = (name: string) => unpaired.has(name) || isSelected(manifest.selection, name)
  const all = (await client.metadata(null)).topics.filter(({ name }) => isSelected(everything, name!))
  const leftOut = all.filter(({ name }) => !isWanted(name!)).length
  if (leftOut > 0)
    findings.add('unchecked', `--topics or --exclude of the backup leave out ${leftOut} of ${all.length} topics.`)
  let topics = await listTopics(context, name => isSelected(everything, name) && isWanted(name))
  const schemas = unpaired.get(SCHEMAS_TOPIC)
  if (isSource && schemas?.id === null && all.find(({ name }) => name === SCHEMAS_TOPIC)?.topicId !== ZERO_UUID) {
    findings.add('unchecked', 'The schemas were saved from a registry, not from a topic.')
    unpaired.delete(SCHEMAS_TOPIC)
    topics = topics.filter(({ name }) => name !== SCHEMAS_TOPIC)
  }
  const options = await readLiveConfigs(
    context,
    'topic',
    topics.map(({ name }) => name),
    name => unpaired.has(name),
  )
  const pairs = topics.flatMap(live => {
    const saved = unpaired.get(live.name)
    unpaired.delete(live.name)
    const writer = parseCopyWriter(options.get(live.name)?.own[COPY_WRITER_OPTION])
    if (writer?.kind === 'restore') {
      findings.unreadable(`Topic '${live.name}'`, new Failure('its restore has not finished'), saved !== undefined)
      return []
    }
    const isRecreated = isSource && (saved?.id ?? live.id) !== live.id
    return { live, saved, options: options.get(live.name), isRecreated, isMirrored: writer !== null }
  })
  await reportOnlySaved(context, [...unpaired.keys()])
  const isNew = ({ saved, isRecreated }: TopicPair) => saved === undefined || isRecreated
  const earlier = isSource && pairs.some(isNew) ? await earlierTopics(context, store) : null
  for (const pair of pairs) {
    const { name, id } = pair.live
    if (pair.saved !== undefined) compareSettings(context, pair.saved, pair)
    if (!isNew(pair)) continue
    if (earlier?.has(id))
      findings.add('wrong', `The backup lacks topic '${name}', which the earlier backup ${earlier.get(id)} has.`)
    else if (pair.isRecreated) findings.add('changed', `Topic '${name}' was deleted, and restored or created again.`)
    else findings.add('changed', `Topic '${name}' is only in the cluster.`)
  }
  return pairs
}

async function reportOnlySaved({ client, findings, isSource }: Context, names: readonly string[]): Promise<void> {
  for (const topic of (await client.metadata(names)).topics) {
    if (topic.errorCode !== ErrorCode.NONE && topic.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      findings.unreadable('Records', refusal(topic, `topic '${topic.name}'`))
    else if (isSource) findings.add('changed', `Topic '${topic.name}' was deleted.`)
    else findings.add('wrong', `The cluster lacks topic '${topic.name}'.`)
  }
}

function compareSettings({ findings }: Context, saved: SavedTopic, { live, options, isRecreated }: TopicPair): void {
  const subject = `Topic '${saved.name}'`
  const counts = (what: string, then: number, now: number) =>
    `${subject}: the number of ${what} is ${then} in the backup, and ${now} in the cluster.`
  const [then, now] = [saved.partitions.length, live.partitions.length]
  if (then !== now) findings.add(then > now && !isRecreated ? 'wrong' : 'changed', counts('partitions', then, now))
  if (live.partitions.every(({ replicas }) => replicas.length !== saved.replicationFactor)) {
    findings.add('changed', counts('replicas', saved.replicationFactor, live.partitions[0]?.replicas.length ?? 0))
  }
  const savedOptions = { ...withoutKafkaFlushDefault(saved.inherited), ...saved.options }
  for (const text of options ? optionDifferences(savedOptions, options) : []) {
    findings.add('changed', `${subject}: ${text}.`)
  }
}

export function optionDifferences(saved: SavedTopic['options'], live: LiveConfigs): string[] {
  return differingConfigs(saved, live).map(
    name => `${name} is ${saved[name] ?? 'not set'} in the backup, and ${live.all[name] ?? 'not set'} in the cluster`,
  )
}

/** Maps each topic id in the earlier backups to the id of a backup that has it. */
async function earlierTopics({ manifest, signal }: Context, store: ObjectStore): Promise<Map<string | null, string>> {
  const backups = new Map<string | null, string>()
  let count = 0
  for await (const name of listBackups(store, signal)) {
    if (name.timeMs >= manifest.timeMs) continue
    if (count++ === EARLIER_BACKUPS_MAX) break
    const earlier = await readManifest(store, name, signal).catch(nullIfDamaged)
    if (earlier === null || earlier.completedMs > manifest.timeMs) continue
    for (const { id } of earlier.topics) if (!backups.has(id)) backups.set(id, earlier.id)
  }
  return backups
}
