import { setMaxListeners } from 'node:events'
import { ErrorCode } from '#protocol/errors.js'
import { sortedBy } from '../../base/lists.js'
import { sharedRuns } from '../../base/waits.js'
import type { CopyWriter } from '../../config/copy-writer.js'
import { mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { ClusterIdentity } from '../../kafka-client/cluster-identity.js'
import { claimCopies, createCopy, newCopyWriter, requireCopySupport } from '../../kafka-client/copies/copy-topics.js'
import { Failure, hasCode, isOutage, nullIfFailure, Status } from '../../kafka-client/failure.js'
import { isSelected } from '../transfer/source/selection.js'
import { describeTarget } from '../transfer/topic-options.js'
import { Checkpointer } from './checkpoints.js'
import { Pumps } from './pumps.js'
import { commitMark, reportStatus } from './reporter.js'
import { SchemaFollower } from './schema-follower.js'
import { MirrorSession } from './session.js'
import { followAcls, SettingsFollower } from './settings-follower.js'
import { chooseSchemaLabel, expectSource, expectTwoClusters, identifySource } from './source-identity.js'
import { findWriter } from './status.js'
import { GroupWriter } from './target/group-writer.js'
import { findCopies, MirrorTarget } from './target/mirror-target.js'
import { release } from './target/staging.js'
import { StateReader } from './target/state-log.js'
import { TargetWatch } from './target/target-watch.js'
import { TombstoneChecks } from './tombstone-check.js'
import { TopicFollower } from './topic-follower.js'
import type { MirrorJob } from './types.js'

const SESSION_PAUSE_MS = 500
/** How long a mirror that is told to stop tries to store its last status. */
const FAREWELL_MS = 2000
/** The mirror deletes the records of its state topic itself. */
const STATE_TOPIC_OPTIONS = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
  ['segment.bytes', String(64 * 1024 * 1024)],
  // Staged batches are copies of records that a user may erase, and their bytes go only with their segment.
  ['segment.ms', '3600000'],
  ['unclean.leader.election.enable', 'false'],
  // The state is written before the copies that it describes, so a power failure must not take it and leave them.
  ['flush.messages', '1'],
])

/** Mirrors until the job's signal aborts. Rejects if another writer takes over, or if the job cannot work. */
export async function runMirror(job: MirrorJob): Promise<void> {
  const { name, source, target } = job
  await requireCopySupport(target)

  // Check the source before the claim, so that a mistake stops no running mirror.
  const writer = await findWriter(target, name)
  expectNotPromoted(name, writer)
  await expectTwoClusters(source.client, target)
  const state = writer ? await new StateReader(target, name).catchUp() : null
  await new Mirror(job, await identifySource(job, state)).run()
}

function expectNotPromoted(name: string, writer: CopyWriter | null | undefined): void {
  if (writer === null) {
    throw fenced(
      `mirror '${name}' was promoted, and writes no more. A new mirror needs another --name, or the deletion of topic ${mirrorTopicOf(name)}`,
    )
  }
  if (writer?.kind === 'promotion') {
    throw fenced(
      `mirror '${name}' is being promoted, and writes no more. If the promotion was interrupted, run it again`,
    )
  }
}

function fenced(message: string): Failure {
  return new Failure(message, Status.FAILED, ErrorCode.PRODUCER_FENCED)
}

class Mirror {
  readonly #job: MirrorJob
  readonly #source: ClusterIdentity
  readonly #toldProblems = new Set<string>()
  /** The last claim that has succeeded. All claims of this process have the same nonce. */
  #writer: CopyWriter | null = null
  readonly #nonce: string

  constructor(job: MirrorJob, source: ClusterIdentity) {
    this.#job = job
    this.#source = source
    this.#nonce = newCopyWriter('mirror', job.name, null).nonce
  }

  async run(): Promise<void> {
    const job = this.#job
    const { signal, say } = job
    while (!signal.aborted) {
      let isClaimed = false
      try {
        const writer = await this.#claim()
        isClaimed = true
        await this.#runSession(writer)
      } catch (error) {
        if (signal.aborted) return
        // The next claim tells who has fenced this mirror.
        const isExplainedLater = isClaimed && hasCode(error, ErrorCode.PRODUCER_FENCED, ErrorCode.UNKNOWN_TOPIC_ID)
        const hasLostRecords = hasCode(error, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.OFFSET_OUT_OF_RANGE)
        if (!isExplainedLater && !hasLostRecords && !isOutage(error)) throw error
        const problem = `The mirror cannot write to the target, and tries again: ${(error as Error).message}`
        if (!isExplainedLater && !this.#toldProblems.has(problem)) {
          say('problem', problem)
          this.#toldProblems.add(problem)
        }
        await job.clock.pause(SESSION_PAUSE_MS, signal)
      }
    }
  }

  /** Each session has a new epoch, so that a late write of the previous one cannot follow what the new one reads. */
  async #claim(): Promise<CopyWriter> {
    const { name, target } = this.#job
    const topic = mirrorTopicOf(name)
    const own = this.#writer
    const found = await findWriter(target, name)
    expectNotPromoted(name, found)
    if (own !== null && !found) throw fenced(`topic ${topic}, which had the state of mirror '${name}', was deleted`)
    const previous = own !== null && own.epoch > found!.epoch ? own : (found ?? null)
    if (own !== null && previous!.nonce !== own.nonce) throw fenced(`another process has taken over mirror '${name}'`)
    // Copies outlive a state topic that was deleted by mistake, and accept only a higher epoch.
    const latest = previous ?? sortedBy((await findCopies(target, name)).values(), ({ epoch }) => epoch).at(-1)
    const writer = { ...newCopyWriter('mirror', name, latest ?? null), nonce: this.#nonce }
    if (previous !== null) await claimCopies(target, [topic], writer)
    else {
      const { brokerCount } = await describeTarget(target)
      const replicationFactor = Math.max(Math.min(3, brokerCount), this.#job.settings.replicationFactor ?? 1)
      const wanted = { name: topic, partitions: 2, replicationFactor, options: STATE_TOPIC_OPTIONS }
      const id = await createCopy(target, wanted, writer).catch((error: Error) => {
        if (hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) return null
        const areNodesAway = hasCode(error, ErrorCode.INVALID_REPLICATION_FACTOR) && replicationFactor <= brokerCount
        throw areNodesAway ? new Failure(error.message, Status.UNREACHABLE) : error
      })
      if (id === null) throw fenced(`another process has taken over mirror '${name}'`)
    }
    this.#writer = writer
    return writer
  }

  async #runSession(writer: CopyWriter): Promise<void> {
    const job = this.#job
    const [ending, writing] = [new AbortController(), new AbortController()]
    setMaxListeners(0, ending.signal, writing.signal)
    const stop = () => {
      ending.abort(job.signal.reason)
      void job.clock.pause(FAREWELL_MS, writing.signal).then(() => writing.abort(job.signal.reason))
    }
    job.signal.throwIfAborted()
    job.signal.addEventListener('abort', stop)
    let session: MirrorSession | null = null
    try {
      session = new MirrorSession(job, await MirrorTarget.open(job.target, writer, writing.signal, job.clock), ending)
      await this.#startTasks(session)
      await session.until(() => false)
    } finally {
      if (job.signal.aborted && session?.target.state.values.heartbeat && !writing.signal.aborted) {
        const farewell = reportStatus(session, this.#toldProblems, false).catch(() => {})
        await Promise.race([farewell, job.clock.pause(FAREWELL_MS, writing.signal)])
      }
      job.signal.removeEventListener('abort', stop)
      ending.abort()
      writing.abort()
    }
  }

  async #startTasks(session: MirrorSession): Promise<void> {
    const { job, target } = session
    const first = target.state.values.origin ?? {
      clusterId: this.#source.clusterId,
      traits: this.#source.traits,
      schemaLabel: await chooseSchemaLabel(job, this.#source),
      startedMs: job.clock.wallTime(),
    }
    const origin = { ...first, settings: job.settings, readsRegistry: job.source.registry !== null }
    await target.update(() => ({ origin }))
    await release(target, 'wait')
    // Ask the target again which transactions are open. `release` has just appended batches to the mirrored topics, and
    // these batches may have begun or ended transactions.
    await target.confirm([...target.copies.values()])
    const syncAcls = sharedRuns(() => followAcls(session))
    const topics = new TopicFollower(session, syncAcls)
    await topics.resume()
    // Keep the earlier warnings about topics and groups that we could not see or read in the source. Otherwise they
    // would be lost if the source failed before our next check.
    const stored = (...kinds: string[]) => target.state.problems.filter(({ kind }) => kinds.includes(kind))
    session.problems.set('hidden', stored('source-hides-topics', 'source-hides-groups'))
    session.problems.set('groups', stored('group-not-copied'))
    const report = () => session.endOnFailure(reportStatus(session, this.#toldProblems, true))
    await report()
    const pumps = new Pumps(session, topics)
    const settings = new SettingsFollower(session, topics, syncAcls)
    const copiesSchemas = job.settings.copiesSchemas && isSelected(job.settings.selection, SCHEMAS_TOPIC)
    const note = (text: string) => job.say('note', text)
    const confirmLabel = () => expectSource(session).then(() => origin.schemaLabel ?? origin.clusterId)
    const schemas = copiesSchemas
      ? new SchemaFollower(job.source, target.client, session.signal, job.clock, note, confirmLabel)
      : null
    const syncSchemas = sharedRuns(async () => {
      const { schemaIds } = session
      session.report('schemas', 'schemas-not-copied', (await schemas?.sync()) ?? [])
      session.problems.set('schema ids', schemas?.findUnknownIds(schemaIds) ?? [])
    })
    const checkpointer = new Checkpointer(session, topics, settings, {
      sync: syncSchemas,
      catchUp: since => schemas?.catchUp(since) ?? true,
    })
    session.listWaits = () => checkpointer.listWaits()
    const tombstones = new TombstoneChecks(session)
    const groups = new GroupWriter(target)
    const watch = new TargetWatch(target)
    session.repeat('Topics and leaders are not followed', 100, () => topics.syncIfDue())
    session.repeat('The offsets of groups are not committed', 500, async () => {
      session.problems.set('offsets', await groups.write())
    })
    session.repeat('Old records are not deleted', 1000, () => target.followStartOffsets().then(() => target.trim()))
    // The other tasks also wait for the target, so their silence says nothing about the source.
    session.repeat('The source is not watched', 1000, async () => {
      const isSeen = await expectSource(session).then(() => true, nullIfFailure)
      if (isSeen) session.sourceSeenAt = job.clock.now()
    })
    session.repeat('The target is not watched', 1000, () => session.endOnFailure(watch.check()))
    session.repeat('The status is not stored', 500, report)
    session.repeat('Metrics and the doctor do not know this mirror', 1000, () => commitMark(session))
    await session.until(() => topics.hasSynced)
    session.repeat('Records are not copied', 100, async () => pumps.startLoops())
    session.repeat(
      'Transactions and groups wait for a checkpoint',
      () => checkpointer.rest(),
      () => checkpointer.step(),
    )
    session.repeat('Silent partitions are not examined', 200, () => session.silences.examine(session))
    session.repeat('Options and ACLs are not followed', 500, () => settings.syncIfDue())
    session.repeat('Schemas are not followed', 1000, syncSchemas)
    session.repeat('Compacted topics are not checked for missed tombstones', 500, () => tombstones.step())
  }
}
