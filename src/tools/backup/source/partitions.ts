import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { allFinished } from '../../../base/concurrency.js'
import { batches, entryOf, unique } from '../../../base/lists.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import type { Client, ClusterMetadata } from '../../../kafka-client/client.js'
import { checked, Failure, isTemporary } from '../../../kafka-client/failure.js'
import { listFromLeader } from '../../../kafka-client/leader-requests.js'
import { byLeader } from '../../../kafka-client/partitions.js'
import type { Report } from '../../transfer/report.js'
import type { SavedTopic } from '../../transfer/saved.js'
import {
  lifetimeOf,
  mayBeCompacted,
  readOptions,
  type SavedOptions,
  tombstoneMsOf,
} from '../../transfer/source/options.js'
import { SavedLog } from '../../transfer/source/saved-log.js'
import { isSelected, type TopicSelection } from '../../transfer/source/selection.js'
import { wouldHaveTopic } from '../coverage.js'
import type { BackupManifest } from '../format/manifest.js'
import type { MarkState } from '../mark.js'
import type { StartingPoint } from '../starting-point.js'

const PARTITIONS_PER_REQUEST = 2000
/**
 * The backup of a compacted partition accumulates overwritten values. So we copy the partition from scratch once its
 * saved size exceeds twice that of its first backup, plus this margin.
 */
const GROWTH_BYTES_MIN = 256 * 1024

export interface SourceTopic extends SavedOptions {
  readonly name: string
  readonly id: string | null
  readonly replicationFactor: number
  /** The same topic in the previous backup. */
  readonly previous: SavedTopic | undefined
  readonly logs: readonly SavedLog[]
}

type TopicMetadata = ClusterMetadata['topics'][number]

/** The selected partitions of a cluster and their leaders, during one backup. */
export class Partitions {
  /** The partitions that stayed unreadable until the timeout, each with the reason. */
  readonly unavailable = new Map<SavedLog, string>()
  /** Topics that the user may describe, but not read. */
  readonly forbidden = new Set<string>()
  /** An error message for each topic whose options the user may not read. */
  readonly refusedOptions = new Map<string, string>()
  /** The topics that a mirror has written at some time during this backup. */
  readonly mirrored = new Set<string>()
  /** The topics whose restore has not finished. Nobody can read them yet, so they are left out. */
  readonly restoring = new Set<string>()
  readonly client: Client
  readonly signal: AbortSignal
  readonly #selection: TopicSelection
  readonly #report: Report
  readonly #mark: MarkState
  readonly #base: BackupManifest | null
  readonly #previous: ReadonlyMap<string, SavedTopic>
  /** Caches this run's `SavedLog` objects, so that progress survives if stale metadata omits a partition. */
  readonly #savedLogs = new Map<string, SavedLog>()
  /** The partitions that have timed out, with their last error codes. They are retried if their leader changes. */
  readonly #timedOut = new Map<SavedLog, number>()
  /** See `SavedLog.regularGaps`. */
  readonly #regularGaps = { count: 0 }
  #topics = new Map<string, SourceTopic>()
  #metadata = new Map<string, TopicMetadata>()

  constructor(
    client: Client,
    selection: TopicSelection,
    from: Pick<StartingPoint, 'topics' | 'base'>,
    mark: MarkState,
    report: Report,
    signal: AbortSignal,
  ) {
    this.client = client
    this.signal = signal
    this.#selection = selection
    this.#report = report
    this.#mark = mark
    this.#base = from.base
    this.#previous = new Map(from.topics.map(topic => [topic.name, topic]))
  }

  /** The topics found by the last `discover`, except those that were deleted or forbidden since. */
  get topics(): SourceTopic[] {
    return [...this.#topics.values()].filter(({ name }) => this.#exists(name))
  }

  get logs(): SavedLog[] {
    return this.topics.flatMap(({ logs }) => logs).filter(log => !this.unavailable.has(log))
  }

  /** Names the selected topics that `discover` missed in whole or in part. `listed` comes from other brokers. */
  findMissing(listed: readonly TopicMetadata[]): string[] {
    const failed = [...this.#metadata.values()].filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
    const missing = [...listed, ...failed].filter(one => {
      const topic = this.#topics.get(one.name!)
      if (this.restoring.has(one.name!)) return false
      return this.#isSelected(one) && (topic?.id !== idOf(one) || topic.logs.length < one.partitions.length)
    })
    return unique(missing.map(({ name }) => name!))
  }

  topicOf(log: SavedLog): SourceTopic | undefined {
    return this.#topics.get(log.topic)
  }

  isUsable(log: SavedLog): boolean {
    return this.isListed(log) && !this.forbidden.has(log.topic) && !this.unavailable.has(log)
  }

  /** Whether a partition is unavailable because its leader has not responded. */
  isUnreachable(log: SavedLog): boolean {
    const code = this.#timedOut.get(log)
    return code === ErrorCode.NETWORK_EXCEPTION || code === ErrorCode.REQUEST_TIMED_OUT
  }

  /** Whether the last `refresh` has found this partition. */
  isListed({ topic, knownTopicId, partition }: SavedLog): boolean {
    const found = this.#metadata.get(topic)
    return found !== undefined && idOf(found) === knownTopicId && partition < found.partitions.length
  }

  /** Creates a `SavedLog` for each `__consumer_offsets` partition. Returns null if the user may not read that topic. */
  async offsetLogs(): Promise<SavedLog[] | null> {
    const [topic] = (await this.client.metadata([OFFSETS_TOPIC])).topics
    if (topic?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return []
    if (topic?.errorCode !== ErrorCode.NONE || this.forbidden.has(OFFSETS_TOPIC)) return null
    this.#metadata.set(OFFSETS_TOPIC, topic)
    const logs = topic.partitions.map(
      (_, partition) => new SavedLog({ topic: OFFSETS_TOPIC, knownTopicId: idOf(topic), partition }, null),
    )
    for (const log of logs) log.isCompacted = true
    this.#setLeaders(logs)
    return logs
  }

  /** Refreshes the topics, partitions and leaders. Known topics keep their copy progress and their configs. */
  async discover(): Promise<void> {
    await this.#readTopics(name => !this.#exists(name))
    for (const log of this.#timedOut.keys()) {
      const { leader, leaderEpoch } = log
      this.#setLeaders([log])
      if (log.leader === null || (log.leader === leader && log.leaderEpoch === leaderEpoch)) continue
      this.#timedOut.delete(log)
      this.unavailable.delete(log)
    }
    this.#setLeaders(this.logs)
  }

  /** Reads all topics and their options again, and resolves with the partitions that are not among `known`. */
  async rediscover(known: readonly SavedLog[]): Promise<SavedLog[]> {
    await this.#readTopics(() => true)
    const old = new Set(known)
    const added = this.logs.filter(log => !old.has(log))
    this.#setLeaders(added)
    return added
  }

  /** Finds out which topics still exist, and the leaders of `logs`. */
  async refresh(logs: readonly SavedLog[]): Promise<void> {
    const { topics } = await this.client.metadata(null)
    this.#metadata = new Map(topics.map(topic => [topic.name ?? '', topic]))
    this.#setLeaders(logs)
  }

  /**
   * Calls `visit` once per leader with that leader's partitions. Partitions that `visit` passes to `fail` are retried.
   * A permanent error or a timeout marks a partition as unavailable. `visit` returns true if it made progress, which
   * restarts the timeout.
   */
  async atLeaders(
    logs: readonly SavedLog[],
    visit: (led: readonly SavedLog[], fail: (log: SavedLog, error: unknown) => void) => Promise<boolean>,
  ): Promise<void> {
    let retry = this.client.retry(this.signal)
    for (let pending = logs; ;) {
      this.signal.throwIfAborted()
      const failures = new Map<SavedLog, Failure>()
      const fail = (log: SavedLog, error: unknown) => {
        if (!(error instanceof Failure) || this.signal.aborted) throw error
        if (error.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.forbidden.add(log.topic)
        else if (isTemporary(error)) failures.set(log, error)
        else this.unavailable.set(log, error.message)
      }
      const usable = pending.filter(log => this.isUsable(log))
      const results = await allFinished(byLeader(usable).map(led => visit(led, fail)))
      if (failures.size === 0) return
      if (results.includes(true)) retry = this.client.retry(this.signal)
      if (retry.deadline.leftMs <= 0) {
        for (const [log, { message }] of failures) this.unavailable.set(log, message)
        for (const [log, { code }] of failures) this.#timedOut.set(log, code)
        return
      }
      await retry.pause()
      pending = [...failures.keys()]
      await this.refresh(pending)
    }
  }

  /** Lists the offsets at `timestamp`. Unavailable, forbidden and deleted partitions are left out. */
  async offsets(logs: readonly SavedLog[], timestamp: number, isCommitted = false): Promise<Map<SavedLog, number>> {
    const offsets = new Map<SavedLog, number>()
    await this.atLeaders(logs, async (led, fail) => {
      const list = async (some: readonly SavedLog[]) => {
        const listing = listFromLeader(this.client, some, timestamp, isCommitted)
        const results = await listing.catch(error => void some.map(log => fail(log, error)))
        for (const [at, result] of results?.entries() ?? []) {
          try {
            const errorCode = result.errorCode || (result.offset < 0 ? ErrorCode.OFFSET_NOT_AVAILABLE : 0)
            offsets.set(some[at]!, checked({ ...result, errorCode }, some[at]!.name).offset)
          } catch (error) {
            fail(some[at]!, error)
          }
        }
      }
      await allFinished([...batches(led, PARTITIONS_PER_REQUEST)].map(list))
      return false
    })
    return offsets
  }

  async #readTopics(needsOptions: (name: string) => boolean): Promise<void> {
    await this.refresh([])
    const selected = [...this.#metadata.values()].filter(one => one.partitions.length > 0 && this.#isSelected(one))
    const names = selected.map(({ name }) => name!).filter(needsOptions)
    const { found, refusals, writers } = await readOptions(this.client, 'topic', names)
    for (const name of names) {
      if (found.has(name)) this.refusedOptions.delete(name)
      else this.refusedOptions.set(name, refusals.get(name) ?? `The options of topic '${name}' cannot be read.`)
    }
    this.restoring.clear()
    for (const [name, { kind }] of writers) (kind === 'restore' ? this.restoring : this.mirrored).add(name)
    const readable = selected.filter(({ name }) => !this.restoring.has(name!))
    this.#topics = new Map(readable.map(one => [one.name!, this.#topicOf(one, found.get(one.name!))]))
  }

  #isSelected({ name, isInternal }: TopicMetadata): boolean {
    return !isInternal && isSelected(this.#selection, name!) && !this.forbidden.has(name!)
  }

  #exists(name: string): boolean {
    const found = this.#metadata.get(name)
    return found !== undefined && !this.forbidden.has(name) && idOf(found) === this.#topics.get(name)?.id
  }

  #setLeaders(logs: readonly SavedLog[]): void {
    const byNumber = new Map<string, Map<number, TopicMetadata['partitions'][number]>>()
    for (const log of logs) {
      if (!byNumber.has(log.topic)) {
        const partitions = this.#metadata.get(log.topic)?.partitions ?? []
        byNumber.set(log.topic, new Map(partitions.map(one => [one.partitionIndex, one])))
      }
      const { leaderId = -1, leaderEpoch = -1 } = byNumber.get(log.topic)!.get(log.partition) ?? {}
      log.needsCheck ||= leaderEpoch !== log.leaderEpoch || leaderEpoch < 0 || log.knownTopicId === null
      log.leader = leaderId < 0 ? null : leaderId
      log.leaderEpoch = leaderEpoch
    }
  }

  #topicOf(metadata: TopicMetadata, found: SavedOptions | undefined): SourceTopic {
    const name = metadata.name!
    const id = idOf(metadata)
    const known = this.#exists(name) ? this.#topics.get(name) : undefined
    const before = this.#previous.get(name)
    const previous = before?.id === id && before.partitions.length <= metadata.partitions.length ? before : undefined
    if (before !== undefined && previous === undefined) this.#report.note(`Topic '${name}' was created again.`)
    const current = found ?? known ?? previous ?? { options: {}, inherited: {} }
    const { options, inherited } = current
    const isCompacted = mayBeCompacted(current)
    const logs = metadata.partitions.map((_, partition) => {
      const log = entryOf(this.#savedLogs, `${name} ${id} ${partition}`, () => {
        const saved = previous?.partitions[partition] ?? null
        const hasDoubled = saved !== null && !saved.isStale && saved.bytes > 2 * saved.firstBytes + GROWTH_BYTES_MIN
        const created = new SavedLog(
          { topic: name, knownTopicId: id, partition },
          isCompacted && hasDoubled ? null : saved,
        )
        const isNew =
          saved === null && this.#base !== null && wouldHaveTopic(this.#base, name) && !this.mirrored.has(name)
        if (isNew) created.createdAfterMs = this.#base.timeMs
        created.regularGaps = this.#regularGaps
        created.lifetime = lifetimeOf(current)
        created.wasCompacted = previous !== undefined && mayBeCompacted(previous)
        created.holes.limitTombstones(tombstoneMsOf(previous ?? current))
        created.needsCheck = this.#mark === 'missing'
        // Each completed backup commits group offsets (its "mark"). If they are gone, the cluster may have been rolled
        // back. If we cannot check, assume the same, except for a partition that no backup has copied completely yet.
        created.mayBeRolledBack = this.#mark === 'missing' || (this.#mark === 'unknown' && !created.isFirstCopy)
        return created
      })
      log.isCompacted = isCompacted
      log.topicOptions = { options, inherited }
      log.holes.limitTombstones(tombstoneMsOf(current))
      return log
    })
    // Take the smallest replica count, because a partition has extra replicas while it is reassigned.
    const replicationFactor = metadata.partitions.reduce((least, one) => Math.min(least, one.replicaNodes.length), 1e4)
    return { name, id, replicationFactor, options, inherited, previous, logs }
  }
}

function idOf({ topicId }: TopicMetadata): string | null {
  return topicId === ZERO_UUID ? null : topicId
}
