import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import { unique } from '../../../base/lists.js'
import { type CopyWriter, STAGING_PARTITION } from '../../../config/copy-writer.js'
import { mirrorTopicOf } from '../../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../../kafka-client/client.js'
import { CopyAppender, type CopyEnd } from '../../../kafka-client/copies/copy-appender.js'
import { claimCopies, fencedClient, readCopyWriters } from '../../../kafka-client/copies/copy-topics.js'
import { refusal } from '../../../kafka-client/failure.js'
import { nameOf, type Topic, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { JobClock } from '../../transfer/clock.js'
import { readOptions } from '../../transfer/source/options.js'
import type { Chunk } from './staging.js'
import type { MirrorState, StateChange } from './state.js'
import { type CopyId, Journal, STATE_PARTITION, StateReader, StateWriter } from './state-log.js'

/** A mirrored partition in the target. Its offsets are those that the leader has last confirmed. */
export interface Copy extends CopyId {
  readonly name: string
  startOffset: number
  endOffset: number
  /** The partition's open transactions, as the target reported them in the last call of `adopt` or `confirm`. */
  open: CopyEnd['open']
}

/** The target cluster, as the one writer of a mirror sees it. Each of its changes fails once it has a successor. */
export class MirrorTarget {
  readonly client: Client
  readonly writer: CopyWriter
  readonly signal: AbortSignal
  readonly clock: JobClock
  readonly state: MirrorState
  readonly staging: Journal
  readonly copies = new Map<string, Copy>()
  /** The size of the staged batches that are not released yet. */
  stagedBytes = 0
  readonly #appender: CopyAppender
  readonly #changes: Journal
  readonly #stateWriter: StateWriter

  /**
   * Takes over the state and the copies from the previous writer. `writer` must have claimed the state topic. A leader
   * tells its log end only to the writer that it knows, so no write of the predecessor can follow that answer.
   */
  static async open(plain: Client, writer: CopyWriter, signal: AbortSignal, clock: JobClock): Promise<MirrorTarget> {
    const topic = mirrorTopicOf(writer.name)
    const client = fencedClient(plain, topic, writer)
    const appender = new CopyAppender(plain, writer, signal)
    const { topics } = await describeAfterClaim(client, writer, [], signal)
    const topicId = topics.get(topic)!.id
    const ids = [STATE_PARTITION, STAGING_PARTITION].map(partition => ({ topic, topicId, partition }))
    const ends = await appender.append(ids.map(id => ({ ...id, afterOffset: 0 })))
    const [changes, staging] = ids.map((id, at) => new Journal(appender, id, ends[at]!, clock))
    const state = await new StateReader(client, writer.name).read(changes!.neededOffset, changes!.endOffset, signal)
    const target = new MirrorTarget({ client, writer, signal, clock, state, staging: staging! }, appender, changes!)
    await target.#claimCopies()
    return target
  }

  private constructor(
    parts: Pick<MirrorTarget, 'client' | 'writer' | 'signal' | 'clock' | 'state' | 'staging'>,
    appender: CopyAppender,
    changes: Journal,
  ) {
    this.client = parts.client
    this.writer = parts.writer
    this.signal = parts.signal
    this.clock = parts.clock
    this.state = parts.state
    this.staging = parts.staging
    this.#appender = appender
    this.#changes = changes
    this.#stateWriter = new StateWriter(parts.state, changes)
  }

  update(compute: () => StateChange): Promise<void> {
    return this.#stateWriter.update(compute)
  }

  /** Reads the ends of the partitions, and adds them to `copies`. */
  async adopt(ids: readonly CopyId[]): Promise<Copy[]> {
    const ends = await this.#appender.append(ids.map(id => ({ ...id, afterOffset: 0 })))
    const copies = ids.map(({ topic, topicId, partition }, at) => {
      const { startOffset, endOffset, open } = ends[at]!
      return { topic, topicId, partition, startOffset, endOffset, open, name: nameOf({ topic, partition }) }
    })
    for (const copy of copies) this.copies.set(copy.name, copy)
    return copies
  }

  async append(chunks: readonly Chunk[]): Promise<void> {
    for (const { copy, afterOffset } of chunks) assert(afterOffset <= copy.endOffset, 'a chunk follows its copy')
    const writes = chunks.map(({ copy, afterOffset, records }) => ({ ...emptyWrite(copy), afterOffset, records }))
    await this.#appender.append(writes)
    for (const { copy, endOffset } of chunks) copy.endOffset = Math.max(copy.endOffset, endOffset)
  }

  /** Asks the leaders for their ends. Rejects with OUT_OF_ORDER_SEQUENCE_NUMBER if one has lost records. */
  async confirm(copies: readonly Copy[]): Promise<CopyEnd[]> {
    const ends = await this.#appender.append(copies.map(emptyWrite))
    for (const [at, copy] of copies.entries()) copy.open = ends[at]!.open
    return ends
  }

  /**
   * If a source log ends with an offset gap, pads the mirrored partition to the end of that gap. Otherwise, records
   * produced to the target would get offsets that the source has already used.
   */
  async padEmptyTails(): Promise<void> {
    assert.equal(this.writer.kind, 'promotion', 'only a promotion pads a copy')
    const chunks = [...this.copies.values()].flatMap(copy => {
      const { endOffset: afterOffset, paddedEndOffset: endOffset } = this.state.cuts.get(copy.name) ?? {}
      if (endOffset === undefined || afterOffset !== copy.endOffset) return []
      return { copy, afterOffset, endOffset, records: buildFiller(endOffset - 1) }
    })
    await this.append(chunks)
  }

  async abortOpenTransactions(): Promise<void> {
    assert.equal(this.writer.kind, 'promotion', 'only a promotion ends transactions')
    await this.#appender.append([...this.copies.values()].map(copy => ({ ...emptyWrite(copy), abortsOpen: true })))
  }

  /** Raises the start offsets to those of the last checkpoint. Later ones may be ahead of the offsets of its groups. */
  async followStartOffsets(): Promise<void> {
    const wanted = (copy: Copy) => Math.min(this.state.cuts.get(copy.name)?.startOffset ?? 0, copy.endOffset)
    const behind = [...this.copies.values()].filter(copy => wanted(copy) > copy.startOffset)
    const ends = await this.#appender.append(behind.map(copy => ({ ...emptyWrite(copy), startOffset: wanted(copy) })))
    for (const [at, copy] of behind.entries()) copy.startOffset = ends[at]!.startOffset
  }

  /** Deletes the released batches and the replaced changes from the state topic. */
  async trim(): Promise<void> {
    await this.#changes.trim()
    await this.staging.trim()
  }

  async #claimCopies(): Promise<void> {
    const { state, writer } = this
    const names = unique([...state.topics.keys(), ...(await findCopies(this.client, writer.name)).keys()])
    const { topics, writers } = await describeAfterClaim(this.client, writer, names, this.signal)
    const own = names.flatMap(name => (isOfMirror(writers.get(name), writer.name) ? (topics.get(name) ?? []) : []))
    const isKnown = ({ name, id }: Topic) => state.topics.has(name) && (state.topics.get(name)!.id ?? id) === id
    const orphans = own.filter(topic => !isKnown(topic))
    await this.update(() => forget(state, new Set(orphans.map(({ name }) => name))))
    await this.update(() => adoptOrphans(orphans, this.clock.wallTime()))
    const kept = new Set(own.map(({ name }) => name))
    await claimCopies(this.client, [...kept], writer)
    await this.update(() => ({ topics: own.map(({ name, id }) => [name, { ...state.topics.get(name)!, id }]) }))
    // The other topics were deleted in the target, unless a promotion has released them.
    if (writer.kind === 'mirror') await this.update(() => forget(state, new Set(names.filter(one => !kept.has(one)))))
    await this.adopt(own.flatMap(({ name, id, partitions }) => copyIds(name, id, 0, partitions.length)))
  }
}

/** Finds the writers of all copies of a mirror, without its state. */
export async function findCopies(client: Client, mirror: string): Promise<Map<string, CopyWriter>> {
  const names = (await client.metadata(null)).topics.map(({ name }) => name!)
  const { writers } = await readOptions(client, 'topic', names)
  return new Map([...writers].filter(([name, writer]) => name !== mirrorTopicOf(mirror) && isOfMirror(writer, mirror)))
}

function isOfMirror(writer: CopyWriter | undefined, mirror: string): boolean {
  return writer?.name === mirror && writer.kind !== 'restore'
}

/** Makes rows for copies whose state was deleted or lost. Each partition goes on once the source has its last batch. */
function adoptOrphans(orphans: readonly Topic[], nowMs: number): StateChange {
  const row = { sourceId: null, isUnfinished: true, leftOutSinceMs: nowMs, options: {} }
  const stopped = "the mirror's state was lost, and nothing proves that the source has the same history"
  const history = { epochs: [], firstLeader: null, stopped, mayLackTombstones: false }
  return {
    topics: orphans.map(({ name, id }) => [name, { ...row, id }]),
    histories: orphans
      .flatMap(({ partitions }) => partitions)
      .map(({ topic, partition }) => [nameOf({ topic, partition }), { topic, partition, ...history }]),
  }
}

export function copyIds(topic: string, topicId: string, from: number, to: number): CopyId[] {
  return Array.from({ length: to - from }, (_, at) => ({ topic, topicId, partition: from + at }))
}

function emptyWrite({ topic, topicId, partition, endOffset }: Copy) {
  return { topic, topicId, partition, afterOffset: endOffset }
}

/** Describes topics at a broker that knows of the claim, and therefore of all that earlier writers have created. */
function describeAfterClaim(client: Client, writer: CopyWriter, names: readonly string[], signal: AbortSignal) {
  const stateTopic = mirrorTopicOf(writer.name)
  const all = [stateTopic, ...names]
  return client.retry(signal).run(async () => {
    const writers = await readCopyWriters(client, all)
    const { address } = client
    const topics = new Map<string, Topic>((await client.topics(all)).map(one => [one.name, one]))
    const isCurrent = (writers.get(stateTopic)?.epoch ?? -1) >= writer.epoch && topics.has(stateTopic)
    if (isCurrent && address === client.address) return { topics, writers }
    throw refusal({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }, `topic '${stateTopic}'`)
  })
}

/** Removes all rows of the topics. Those that the last checkpoint had, or left out, become absent from it. */
function forget(state: MirrorState, names: ReadonlySet<string>): StateChange {
  const removals = (table: ReadonlyMap<string, TopicPartition>) =>
    [...table].filter(([, row]) => names.has(row.topic)).map(([key]) => [key, null] as const)
  const { checkpoint } = state.values
  const absent = [...names].filter(name => state.topics.get(name)?.id !== null)
  return {
    ...(checkpoint && { checkpoint: { ...checkpoint, absentTopics: [...checkpoint.absentTopics, ...absent] } }),
    topics: [...names].map(name => [name, null]),
    cuts: removals(state.cuts),
    histories: removals(state.histories),
    progress: removals(state.progress),
    offsets: removals(state.offsets),
  }
}
