import { isDeepStrictEqual } from 'node:util'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { groupBy } from '../../base/lists.js'
import { sharedRuns } from '../../base/waits.js'
import { configResource } from '../../kafka-client/admin/configs.js'
import { createPartitions, SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { ClusterMetadata } from '../../kafka-client/client.js'
import { type ClusterIdentity, identityOf, readIdentifyingMetadata } from '../../kafka-client/cluster-identity.js'
import { createCopy } from '../../kafka-client/copies/copy-topics.js'
import { upgradeLegacyBatches } from '../../kafka-client/copies/legacy-batches.js'
import { Failure, fallback, hasCode, isOutage, refusal } from '../../kafka-client/failure.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { JobClock } from '../transfer/clock.js'
import { allowsGaps, partitionOf, Report } from '../transfer/report.js'
import { findHiddenGroups, findHiddenTopics } from '../transfer/source/hidden.js'
import { mayBeCompacted, readOptions, type SavedOptions, tombstoneMsOf } from '../transfer/source/options.js'
import { isSelected, matches } from '../transfer/source/selection.js'
import { TopicWitnesses } from '../transfer/source/topic-witnesses.js'
import { describeTarget, planTopic, type TargetCluster } from '../transfer/topic-options.js'
import type { MirrorSession } from './session.js'
import { SourceLog } from './source/source-log.js'
import { expectSource } from './source-identity.js'
import { type Copy, copyIds } from './target/mirror-target.js'
import { changeOptions } from './target/options.js'
import { readStaged } from './target/staging.js'
import type { AppliedOptions } from './target/state.js'

type TopicMetadata = ClusterMetadata['topics'][number]

/** How long a topic that could not be created waits for the next attempt. */
const REFUSAL_MS = 2000
/**
 * How long checkpoints wait for a topic that we cannot start to mirror because of a temporary error, such as a restart
 * of the target. After that, checkpoints are taken without the topic.
 */
const OUTAGE_WAIT_MS = 5 * 60_000
/**
 * How often we check whether the source's ACLs hide topics or groups from the mirror. While they hide any, we check
 * every HIDDEN_RECHECK_MS instead.
 */
const HIDDEN_CHECK_MS = 60_000
const HIDDEN_RECHECK_MS = 10_000
const DELETED = 'the topic was deleted at the source, or this user may not see it'

interface Refusal {
  readonly reason: string
  /** The monotonic times of the first refusal and of the last one. */
  readonly since: number
  readonly at: number
  /** Whether the error is temporary, so that the topic can probably be mirrored soon. */
  readonly mayEndSoon: boolean
}

/** Keeps the copies in step with the topics, partitions, leaders and topic options of the source. */
export class TopicFollower {
  /** The topics of the source at the last `sync`. */
  listed = new Map<string, TopicMetadata>()
  /** The selected topics that have no copy, or lack partitions. */
  readonly #refused = new Map<string, Refusal>()
  /** Reads the metadata of the source, and creates the topics and partitions that the target lacks. */
  readonly sync = sharedRuns(() => this.#sync())
  hasSynced = false
  readonly #session: MirrorSession
  readonly #clock: JobClock
  readonly #syncAcls: () => Promise<void>
  readonly #options = new Map<string, SavedOptions>()
  #listedAt = -Infinity
  #hiddenDueAt = -Infinity
  #cluster: TargetCluster | null = null

  constructor(session: MirrorSession, syncAcls: () => Promise<void>) {
    this.#syncAcls = syncAcls
    this.#session = session
    this.#clock = session.job.clock
  }

  get mayHideGroups(): boolean {
    return this.#session.problems.get('hidden')?.some(({ kind }) => kind === 'source-hides-groups') ?? false
  }

  /** Continues the copies of earlier runs after their staged batches. */
  async resume(): Promise<void> {
    const { job, target, topics } = this.#session
    this.#addLogs([...target.copies.values()])
    for await (const chunks of readStaged(target)) {
      for (const chunk of chunks) {
        // Earlier Ottla versions may have left batches in the state topic that use message format v0 or v1.
        const records = upgradeLegacyBatches(chunk.records)
        topics.get(chunk.copy.topic)![chunk.copy.partition]!.replay({ ...chunk, records })
      }
    }
    for (const log of this.#session.logs) {
      log.sourceEndOffset = Math.max(log.endOffset, target.state.progress.get(log.name)?.sourceEndOffset ?? 0)
      if (allowsGaps(job.settings, log.topic)) log.remember({ missing: null, deleted: null })
    }

    // Find the compacted partitions in which the target has lost records that the last checkpoint includes. We may not
    // be able to fetch these records again, because the source may have compacted them away in the meantime.
    const { cuts, values } = target.state
    const shortened = this.#session.logs.filter(
      log => log.history.wasCompacted && log.endOffset < (cuts.get(log.name)?.endOffset ?? 0),
    )
    const known = values.checkpoint?.unprovenTables ?? []
    const added = shortened.filter(log => !known.some(one => nameOf(one) === log.name)).map(partitionOf)
    if (added.length > 0)
      await target.update(() => ({ checkpoint: { ...values.checkpoint!, unprovenTables: [...known, ...added] } }))
  }

  /** Syncs every second, and more often while a partition may have another leader. */
  async syncIfDue(): Promise<void> {
    const isLost = (log: SourceLog) => log.stopped === null && (log.leader === null || log.outage !== null)
    if (this.#clock.now() - this.#listedAt >= (this.#session.logs.some(isLost) ? 250 : 1000)) await this.sync()
  }

  /** The topics that a checkpoint must do without. Throws if one may soon be there, so as not to split transactions. */
  listAbsent(): string[] {
    for (const [name, { reason, mayEndSoon, since, at }] of this.#refused) {
      if (mayEndSoon && at - since < OUTAGE_WAIT_MS) throw new Failure(`topic '${name}' has no copy yet: ${reason}`)
    }
    return [...this.#refused.keys()]
  }

  /** Rereads the topic config to see whether the topic is compacted. */
  async readCompaction(name: string): Promise<void> {
    await this.#readOptions([name])
    this.#setCompaction(name)
  }

  /** Applies the options that have changed at the source. */
  async syncOptions(): Promise<void> {
    const session = this.#session
    const { state, client } = session.target
    const isLive = (name: string) => session.topics.get(name)![0]!.stage.name !== 'absent'
    const { found, refusals } = await this.#readOptions([...session.topics.keys()].filter(isLive))
    const problems = [...refusals.values()]
    for (const name of found.keys()) {
      if (!isLive(name)) continue
      const options = Object.fromEntries((await this.#plan(name)).options)
      if (isDeepStrictEqual(options, state.topics.get(name)!.options)) continue
      // Options are read by name. Those of a re-created topic must not shorten the retention of the old one's copy.
      await this.sync()
      if (!isLive(name)) continue
      const row = () => state.topics.get(name)!
      const wasCompacted = row().options['cleanup.policy']?.includes('compact')
      const remember = (applied: AppliedOptions) =>
        session.update(() => ({ topics: [[name, { ...row(), options: applied }]] }))
      const problem = await changeOptions(configResource(client, 'topic', name), row().options, options, remember)
      if (problem === null) await remember(options)
      else problems.push(problem)
      if (wasCompacted && !options['cleanup.policy']?.includes('compact')) {
        const risk = 'The target may have compacted records that the source now keeps: run `ottla mirror verify`'
        session.job.say('note', `Topic '${name}' is no longer compacted. ${risk}.`)
      }
    }
    session.report('topic options', 'configs-not-copied', problems)
  }

  async #sync(): Promise<void> {
    const session = this.#session
    const { selection } = session.job.settings
    await this.#list()
    const wanted = [...this.listed].filter(([name, topic]) => !topic.isInternal && this.#isSelected(name))
    const names = wanted.map(([name]) => name)
    const isKnown = (name: string) => this.#options.has(name) || !session.topics.has(name)
    const unread = names.filter(name => !isKnown(name))
    await this.#readOptions(unread)
    // Unknown options count as those of a compacted topic.
    for (const name of unread) if (!isKnown(name)) this.#options.set(name, { options: {}, inherited: {} })
    await this.#learnTopicIds()
    this.#setLeaders()
    await this.#stopDeleted()
    const lacking = names.filter(name => this.#lacksPartitions(name))
    // A source may list a topic with an error, and without its partitions.
    const failed = new Map(
      wanted.filter(([name, { partitions }]) => partitions.length === 0 && !session.topics.has(name)),
    )
    for (const name of this.#refused.keys())
      if (!lacking.includes(name) && !failed.has(name)) this.#refused.delete(name)
    for (const [name, { errorCode }] of failed)
      this.#refuse(name, `the source lists it with ${errorName(errorCode)}.`, true)
    const due = lacking.filter(name => this.#clock.now() - (this.#refused.get(name)?.at ?? -Infinity) > REFUSAL_MS)
    if (due.length > 0) await this.#create(due)
    await this.#checkHiddenIfDue()
    this.hasSynced = true
    session.wake()
    const unmatched = selection.topics.filter(
      one => ![...names, ...session.topics.keys()].some(name => matches(one, name)),
    )
    const report = new Report()
    for (const [topic, { reason }] of this.#refused) {
      report.problem('topic-not-copied', `Topic '${topic}' is not mirrored: ${reason}`, { topic })
    }
    for (const pattern of unmatched)
      report.problem('topic-not-copied', `The source shows no topic that matches '${pattern}'.`)
    session.problems.set('topics', report.problems)
  }

  #refuse(name: string, reason: string, mayEndSoon: boolean): void {
    const at = this.#clock.now()
    this.#refused.set(name, { reason, since: this.#refused.get(name)?.since ?? at, at, mayEndSoon })
  }

  async #checkHiddenIfDue(): Promise<void> {
    const { source, settings } = this.#session.job
    if (settings.acceptsHidden || this.#clock.now() < this.#hiddenDueAt) return
    const needsSchemas = settings.copiesSchemas && source.registry === null
    const ofTopics = await findHiddenTopics(source.client, settings.selection, needsSchemas)
    const ofGroups = settings.copiesGroups ? await findHiddenGroups(source.client) : []
    const problems = [...ofTopics, ...ofGroups]
    this.#session.problems.set('hidden', problems)
    this.#hiddenDueAt = this.#clock.now() + (problems.length > 0 ? HIDDEN_RECHECK_MS : HIDDEN_CHECK_MS)
  }

  /** Lists the topics on several brokers, and believes the one that knows most about each. */
  async #list(): Promise<void> {
    const { job } = this.#session
    const metadata = await readIdentifyingMetadata(job.source.client, null)
    const seen = identityOf(metadata)
    await expectSource(this.#session, seen).catch(error => {
      for (const log of this.#session.logs) if (log.stage.name !== 'absent') log.setLeader(null, -1, this.#clock.now())
      throw error
    })
    await this.#learnTraits(seen)
    this.#session.sourceSeenAt = this.#listedAt = this.#clock.now()
    const all = [...metadata.topics, ...(await new TopicWitnesses(job.source.client).listTopics())]
    const age = ({ partitions }: TopicMetadata) => partitions.reduce((total, one) => total + one.leaderEpoch + 2, 0)
    const newest = (views: TopicMetadata[]) => views.reduce((best, one) => (age(one) > age(best) ? one : best))
    this.listed = new Map([...groupBy(all, ({ name }) => name ?? '')].map(([name, views]) => [name, newest(views)]))
  }

  /** The source gets new traits with its first consumer group, or with an upgrade. */
  async #learnTraits(seen: ClusterIdentity): Promise<void> {
    const origin = this.#session.target.state.values.origin!
    const traits = { ...origin.traits, ...seen.traits }
    if (isDeepStrictEqual(traits, origin.traits)) return
    await this.#session.update(() => ({ origin: { ...origin, traits } }))
  }

  /** A topic's id is unknown if the state was lost, or if the source had no topic ids before an upgrade. */
  async #learnTopicIds(): Promise<void> {
    const { topics, target } = this.#session
    for (const [name, logs] of topics) {
      const sourceId = this.listed.get(name)?.topicId ?? ZERO_UUID
      if (sourceId === ZERO_UUID || logs[0]!.topicId !== ZERO_UUID) continue
      await this.#session.update(() => ({ topics: [[name, { ...target.state.topics.get(name)!, sourceId }]] }))
      for (const log of logs) log.topicId = sourceId
    }
  }

  /**
   * Stops mirroring each topic that has no topic id and that the source no longer lists. If the name reappears, it may
   * be a new topic. So mirroring resumes only if that topic has the last batch that we mirrored.
   */
  async #stopDeleted(): Promise<void> {
    const logs = this.#session.logs.filter(log => log.topicId === ZERO_UUID && !this.listed.has(log.topic))
    for (const log of logs) log.remember({ stopped: log.history.stopped ?? DELETED })
    await this.#session.storeHistories(logs)
  }

  #isSelected(name: string): boolean {
    return name !== SCHEMAS_TOPIC && isSelected(this.#session.job.settings.selection, name)
  }

  #lacksPartitions(name: string): boolean {
    const logs = this.#session.topics.get(name) ?? []
    return logs[0]?.stage.name !== 'absent' && logs.length < this.listed.get(name)!.partitions.length
  }

  #setLeaders(): void {
    const now = this.#clock.now()
    for (const [name, logs] of this.#session.topics) {
      const found = this.listed.get(name)
      const partitions = new Map(found?.partitions.map(one => [one.partitionIndex, one]))
      const isWanted = this.#isSelected(name)
      for (const log of logs) {
        const { leaderId = -1, leaderEpoch = -1 } = partitions.get(log.partition) ?? {}
        const absence = isWanted ? this.#findAbsence(log, found) : 'the topic is no longer selected'
        if (absence !== null) log.setAbsent(absence)
        else log.setLeader(leaderId < 0 ? null : leaderId, leaderEpoch, now)
      }
      this.#setCompaction(name)
    }
    this.#session.wake()
  }

  #setCompaction(name: string): void {
    const options = this.#options.get(name)
    if (options === undefined) return
    const compaction = { isOn: mayBeCompacted(options), tombstoneMs: tombstoneMsOf(options) }
    const isKnown = 'cleanup.policy' in options.options || 'cleanup.policy' in options.inherited
    for (const log of this.#session.topics.get(name)!) {
      // Once we have seen compaction enabled, keep treating the topic as compacted, because its gaps remain. Also keep
      // the lowest delete.retention.ms seen, because raising it does not bring back removed tombstones.
      const { isOn, tombstoneMs, isGuess } = log.compaction
      const isShorter = compaction.isOn && (isGuess || compaction.tombstoneMs < tombstoneMs)
      if (!isOn || isShorter) log.compaction = isKnown ? compaction : { ...compaction, isGuess: true }
      if (compaction.isOn && isKnown) log.remember({ wasCompacted: true })
    }
  }

  #findAbsence({ topicId, partition }: SourceLog, found: TopicMetadata | undefined): string | null {
    if (found === undefined) return DELETED
    if (found.partitions.length === 0) return null
    if (topicId !== ZERO_UUID && found.topicId !== topicId)
      return 'the topic was deleted and created again at the source'
    return partition < found.partitions.length ? null : 'the source has no such partition'
  }

  async #readOptions(names: readonly string[]) {
    const read = await readOptions(this.#session.job.source.client, 'topic', names)
    for (const [name, options] of read.found) this.#options.set(name, options)
    return read
  }

  async #plan(name: string) {
    const { job, target } = this.#session
    const partitions = this.listed.get(name)?.partitions ?? []
    const replicationFactor = partitions.reduce((least, one) => Math.min(least, one.replicaNodes.length), Infinity)
    const choices = { replicationFactor: job.settings.replicationFactor, keepsOldRecords: false }
    this.#cluster ??= await describeTarget(target.client)
    return planTopic(this.#cluster, { name, replicationFactor, ...this.#options.get(name)! }, choices)
  }

  async #create(names: readonly string[]): Promise<void> {
    const session = this.#session
    const fresh = names.filter(name => !session.topics.has(name))
    // Sync the ACLs first, so that a DENY for a new topic reaches the target before the topic's records do.
    if (fresh.length > 0) await this.#syncAcls()
    const { found, refusals, writers } = await this.#readOptions(fresh)
    for (const [name, { kind }] of writers) {
      if (kind === 'restore') refusals.set(name, 'its restore at the source has not finished.')
    }
    const taken = new Set((await session.target.client.topics(fresh)).map(({ name }) => name))
    for (const [name, writer] of (await readOptions(session.target.client, 'topic', [...taken])).writers) {
      if (writer.kind !== 'restore') refusals.set(name, `mirror '${writer.name}' has it already. Use --exclude.`)
    }
    this.#cluster = await describeTarget(session.target.client)
    await mapConcurrently(names, async name => {
      try {
        if (session.topics.has(name)) await this.#grow(name)
        else if (refusals.has(name)) throw new Failure(refusals.get(name)!)
        else if (taken.has(name)) throw new Failure('the target has a topic of that name. Delete it, or use --exclude.')
        else if (found.has(name)) await this.#createTopic(name)
        this.#refused.delete(name)
      } catch (error) {
        // After an outage the topic may or may not exist. The next session finds out.
        if (!(error instanceof Failure) || isOutage(error) || hasCode(error, ErrorCode.PRODUCER_FENCED))
          session.end(error)
        session.signal.throwIfAborted()
        this.#refuse(name, (error as Failure).message, hasCode(error, ErrorCode.INVALID_REPLICATION_FACTOR))
      }
    })
    this.#setLeaders()
    for (const name of [...writers.keys()].filter(one => session.topics.has(one))) {
      const risk = 'a promotion without the source may show its transactions in part'
      session.job.say('note', `Topic '${name}' is itself mirrored into the source. Until that ends, ${risk}.`)
    }
    const unknown = fresh.find(name => !session.topics.has(name) && !this.#refused.has(name))
    if (unknown !== undefined) throw refusal({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }, `topic '${unknown}'`)
  }

  async #createTopic(name: string): Promise<void> {
    const session = this.#session
    const { job, target } = session
    const { topicId, partitions } = this.listed.get(name)!
    const { replicationFactor, options, notes } = await this.#plan(name)
    const { checkpoint } = target.state.values
    const isNew = checkpoint && isSelected(checkpoint.selection, name) && !checkpoint.absentTopics.includes(name)
    const row = {
      sourceId: topicId === ZERO_UUID ? null : topicId,
      id: null,
      isUnfinished: !isNew,
      leftOutSinceMs: isNew ? null : this.#clock.wallTime(),
      options: Object.fromEntries(options),
    }
    // Store the row first, so that a successor knows every topic that it must claim.
    await session.update(() => ({ topics: [[name, row]] }))
    const wanted = { name, partitions: partitions.length, replicationFactor, options }
    const id = await createCopy(target.client, wanted, target.writer)
    await session.update(() => ({ topics: [[name, { ...row, id }]] }))
    this.#addLogs(await session.endOnFailure(target.adopt(copyIds(name, id, 0, partitions.length))))
    for (const note of notes) job.say('note', note)
  }

  async #grow(name: string): Promise<void> {
    const { target, topics } = this.#session
    const logs = topics.get(name)!
    const count = this.listed.get(name)!.partitions.length
    await createPartitions(target.client, name, count).catch(fallback(null, ErrorCode.INVALID_PARTITIONS))
    this.#addLogs(
      await this.#session.endOnFailure(target.adopt(copyIds(name, logs[0]!.copy.topicId, logs.length, count))),
    )
  }

  #addLogs(copies: readonly Copy[]): void {
    const { state } = this.#session.target
    for (const copy of copies) {
      const { sourceId, leftOutSinceMs, isUnfinished } = state.topics.get(copy.topic)!
      const sinceMs = leftOutSinceMs ?? state.values.checkpoint!.timeMs
      const log = new SourceLog(copy, sourceId ?? ZERO_UUID, state.histories.get(copy.name), sinceMs, !isUnfinished)
      this.#session.add(log)
    }
  }
}
