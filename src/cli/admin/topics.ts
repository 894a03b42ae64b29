import { ErrorCode } from '#protocol/errors.js'
import { sum, unique } from '../../base/lists.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import { timeHint } from '../../kafka-client/admin/beyond-end.js'
import { readTopicWarnings } from '../../kafka-client/admin/config-warnings.js'
import { type ConfigEntry, toPlainValue, topicConfigs } from '../../kafka-client/admin/configs.js'
import { type CopyState, explainCopy, toCopyState } from '../../kafka-client/admin/copy-states.js'
import {
  deletedBy,
  deleteRecords,
  keptBy,
  planEmptying,
  type Truncation,
} from '../../kafka-client/admin/delete-records.js'
import { listKnownOffsets } from '../../kafka-client/admin/known-offsets.js'
import { mirrorOfTopic } from '../../kafka-client/admin/mirror-marks.js'
import { tierOptions } from '../../kafka-client/admin/tier-options.js'
import { totalOfTiers } from '../../kafka-client/admin/tiers.js'
import {
  createPartitions,
  createTopic,
  deleteTopic,
  expectChangeable,
  expectSettled,
  healthOf,
  KEYS_MOVE,
  type TopicOptions,
  untilLed,
  worstHealth,
} from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, usage } from '../../kafka-client/failure.js'
import { EARLIEST, LATEST, type LogPosition, listRanges, offsetsAt } from '../../kafka-client/offsets.js'
import {
  findTopics,
  getPartitions,
  getTopics,
  nameOf,
  type Topic,
  type TopicPartition,
} from '../../kafka-client/partitions.js'
import type { AdminSession } from './session.js'
import { counted, table } from './table.js'
import { readTiers, SIZE_COLUMNS, type TierFlags, tieringText, uploadProblems } from './tiering.js'

export async function list(session: AdminSession, options: { readonly internal?: boolean }): Promise<void> {
  const isListed = ({ name, isInternal }: Topic) => options.internal || !(isInternal || mirrorOfTopic(name) !== null)
  const topics = (await findTopics(session.client, null)).filter(isListed)
  const configs = await topicConfigs(session.client, topics, ['min.insync.replicas', COPY_WRITER_OPTION])
  const tiers = await readTiers(session, topics)
  const rows = topics.map(({ name, partitions }) => {
    const parts = partitions.flatMap(partition => tiers.get(nameOf(partition)) ?? [])
    return {
      topic: name,
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? 0,
      health: worstHealth(partitions.map(partition => healthOf(partition, configs))),
      tiers: parts.length > 0 ? totalOfTiers(parts) : undefined,
      copy: findCopyState(configs.get(name)),
    }
  })
  await session.showTable(rows, {
    TOPIC: 'topic',
    PARTITIONS: 'partitions',
    REPLICAS: 'replicationFactor',
    HEALTH: 'health',
    ...(rows.some(row => row.copy) && { STATE: row => row.copy?.state ?? 'writable' }),
    ...(tiers.size > 0 && { TIERED: row => (row.tiers ? 'yes' : 'no'), ...SIZE_COLUMNS }),
  })
}

export async function describe(
  session: AdminSession,
  options: { readonly unhealthy?: boolean },
  names: readonly string[],
) {
  const { client } = session
  const topics = await (names.length > 0 ? getTopics(client, names) : findTopics(client, null))
  const configs = await topicConfigs(client, topics, null)
  const tiers = await readTiers(session, topics)
  const rangeOf = await readRanges(session, topics)
  const described = topics
    .map(({ name, id, partitions }) => ({
      topic: name,
      id,
      copy: findCopyState(configs.get(name)),
      config: Object.fromEntries(
        (configs.get(name) ?? []).filter(({ source }) => source === 'topic').map(one => [one.name, one.value]),
      ),
      partitions: partitions
        .map(one => {
          const { partition, leader, replicas, isr } = one
          const { start, end } = rangeOf(one)
          const health = healthOf(one, configs)
          return { partition, leader, replicas, isr, start, end, health, tiers: tiers.get(nameOf(one)) }
        })
        .filter(({ health }) => !options.unhealthy || health !== 'ok'),
    }))
    .filter(({ partitions }) => partitions.length > 0)
  const lines = described.flatMap(({ topic, copy, config, partitions }) => [
    '',
    ...(copy ? [`Topic ${topic} (${copy.state})`, `  ${explainCopy(copy)}`] : [`Topic ${topic}`]),
    ...Object.entries(config).map(([name, value]) => `  ${name}=${value}`),
    ...table(partitions, {
      PARTITION: 'partition',
      LEADER: 'leader',
      REPLICAS: 'replicas',
      ISR: 'isr',
      START: 'start',
      ...(partitions[0]!.tiers && {
        'LOCAL-START': row => row.tiers!.localStart,
        UPLOADED: row => row.tiers!.uploadedEnd,
      }),
      END: 'end',
      HEALTH: 'health',
      ...(partitions[0]!.tiers && SIZE_COLUMNS),
    }),
    ...uploadProblems(totalOfTiers(partitions.flatMap(row => row.tiers ?? []))),
  ])
  const nothing = options.unhealthy ? 'All partitions are healthy.' : 'There are no topics.'
  await session.show(described, lines.length > 0 ? lines.slice(1) : [nothing])
}

function findCopyState(entries: readonly ConfigEntry[] = []): CopyState | undefined {
  return toCopyState(entries.find(({ name }) => name === COPY_WRITER_OPTION)?.value)
}

/** Reads the start and end offsets, and returns a lookup by partition. An offset is null if no leader reported it. */
async function readRanges({ client, terminal }: AdminSession, topics: readonly Topic[]) {
  const partitions = topics.flatMap(topic => topic.partitions)
  const [starts, ends] = await listKnownOffsets(client, partitions, [EARLIEST, LATEST], line => terminal.note(line))
  return (one: TopicPartition) => ({ start: starts!.get(nameOf(one)) ?? null, end: ends!.get(nameOf(one)) ?? null })
}

interface CreateOptions extends TopicOptions, TierFlags {
  readonly ifNotExists?: boolean
}

export async function create(session: AdminSession, options: CreateOptions, names: readonly string[]): Promise<void> {
  const config = (options.config ?? []).map(([name, text]) => [name, toPlainValue(name, text)] as const)
  const isTiered = options.tiered === true || options.localRetention !== undefined
  for (const { name, value } of isTiered ? tierOptions(options.localRetention ?? []) : []) {
    if (config.some(([given]) => given === name)) throw usage(`--tiered and --local-retention set ${name} already`)
    config.push([name, value])
  }
  const createOne = async (name: string) => {
    try {
      await untilUsable(session, name, await createTopic(session.client, name, { ...options, config }))
      if (isTiered) session.terminal.note(await tieringText(session, name))
      for (const text of await readTopicWarnings(session.client, name, config))
        session.terminal.note(`Warning: ${text}`)
      return { topic: name, created: true }
    } catch (error) {
      if (options.ifNotExists && hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) return { topic: name, created: false }
      throw error
    }
  }
  return session.changeEach(unique(names), createOne, ({ topic, created }) =>
    created ? `Created topic ${topic}.` : `Topic ${topic} exists already.`,
  )
}

/** Waits until the leaders serve new partitions, so that the next command can use them. */
async function untilUsable({ client, terminal }: AdminSession, topic: string, count: number): Promise<void> {
  const warning = await untilLed(client, topic, count)
  if (warning !== null) terminal.note(warning)
}

interface Forceable {
  readonly force?: boolean
}

async function changeableTopic(client: Client, name: string, options: Forceable): Promise<Topic> {
  const topics = await getTopics(client, [name])
  await expectChangeable(client, topics, options.force)
  return topics[0]!
}

export async function alter(
  session: AdminSession,
  options: Forceable & { readonly partitions: number },
  topic: string,
) {
  const { client } = session
  const { partitions } = options
  // Refuse internal topics: their partition count decides which coordinator has a group or transaction.
  await changeableTopic(client, topic, options)
  const previous = (await getPartitions(client, [topic])).length
  const result = { topic, previous, partitions }
  if (partitions < previous) throw new Failure(`topic '${topic}' has ${previous} partitions, and none can be removed`)
  if (partitions > previous) {
    await expectSettled(client, [topic])
    if (!(await session.confirm(`add ${counted(partitions - previous, 'partition')} to ${topic}`, result, [KEYS_MOVE])))
      return
    await createPartitions(client, topic, partitions)
    await untilUsable(session, topic, partitions)
  }
  await session.show(result, [`Topic ${topic} has ${counted(partitions, 'partition')}.`])
}

interface TruncateOptions extends Forceable {
  readonly partition?: readonly number[]
  readonly before: LogPosition
}

export async function truncate(session: AdminSession, options: TruncateOptions, topic: string): Promise<void> {
  const { client } = session
  const found = await changeableTopic(client, topic, options)
  const ranges = await listRanges(client, await getPartitions(client, [topic], options.partition))
  const { before } = options
  const offset = 'offset' in before ? before.offset : 0
  const tooShort = ranges.find(({ end }) => offset > end)
  if (tooShort) {
    throw new Failure(`${nameOf(tooShort)} ends at offset ${tooShort.end}; nothing was deleted${timeHint(offset)}`)
  }
  const offsets = await offsetsAt(client, ranges, before)
  const rows = ranges.map(({ partition, start, end }, at) => ({
    topic,
    partition,
    previous: start,
    start: offsets[at]!,
    end,
  }))
  await deleteAfterConsent(session, found, rows, [])
}

export async function empty(session: AdminSession, options: Forceable, name: string): Promise<void> {
  const topic = await changeableTopic(session.client, name, options)
  const rows = await planEmptying(session.client, topic)
  const kept = keptBy(rows)
  const note = `Open transactions keep ${counted(kept, 'record')}, from the first record of each transaction on.`
  await deleteAfterConsent(session, topic, rows, kept > 0 ? [note] : [])
}

async function deleteAfterConsent(
  session: AdminSession,
  topic: Topic,
  rows: readonly Truncation[],
  notes: readonly string[],
) {
  const lines = table(rows, { PARTITION: 'partition', PREVIOUS: 'previous', START: 'start', END: 'end' })
  const what = `${counted(deletedBy(rows), 'record')} of ${topic.name}`
  if (!(await session.confirm(`delete ${what}`, rows, [...lines, ...notes]))) return
  await deleteRecords(session.client, topic, rows)
  await session.show(rows, [...lines, ...notes, `Deleted ${what}.`])
}

export async function remove(
  session: AdminSession,
  options: Forceable & { readonly ifExists?: boolean },
  names: readonly string[],
) {
  const { client } = session
  const topics = await (options.ifExists ? findTopics : getTopics)(client, names)
  if (topics.length === 0) return session.show([], ['There is nothing to delete.'])
  await expectChangeable(client, topics, options.force)
  const rangeOf = await readRanges(session, topics)
  const rows = topics.map(({ name, id, partitions }) => {
    const known = partitions
      .map(rangeOf)
      .flatMap(({ start, end }) => (start === null || end === null ? [] : end - start))
    const records = known.length < partitions.length ? null : sum(known)
    return { topic: name, id, partitions: partitions.length, records }
  })
  const lines = table(rows, { TOPIC: 'topic', PARTITIONS: 'partitions', RECORDS: 'records' })
  if (!(await session.confirm(`delete ${counted(rows.length, 'topic')}`, rows, lines))) return
  const deleteOne = (row: (typeof rows)[number]) => deleteTopic(client, row.topic, row.id).then(() => row)
  await session.changeEach(rows, deleteOne, ({ topic }) => `Deleted topic ${topic}.`)
}
