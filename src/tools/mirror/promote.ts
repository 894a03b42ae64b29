/*
 * A promotion makes the copies of a mirror ordinary topics. Each step can be repeated, so a second command completes
 * an interrupted one.
 *
 *   1. Claim the state topic and the copies. No mirror can write or start after that.
 *   2. Append the staged batches. COMMIT markers outside the last checkpoint become ABORT markers.
 *   3. Abort the open transactions, and apply the start offsets and the groups' offsets of the checkpoint.
 *   4. Release the copies, and the state topic last. Producers can write from here on, so step 3 is never repeated.
 */
import { ErrorCode } from '#protocol/errors.js'
import { sum, unique } from '../../base/lists.js'
import { deleteGroup } from '../../kafka-client/admin/groups.js'
import { mirrorGroupOf, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { claimCopies, newCopyWriter, releaseCopies, requireCopySupport } from '../../kafka-client/copies/copy-topics.js'
import { Failure, hasCode } from '../../kafka-client/failure.js'
import { inOrder } from '../../kafka-client/partitions.js'
import { dateOf, now } from '../../runtime/node/real-time.js'
import { Report } from '../transfer/report.js'
import { catchUp } from './catch-up.js'
import { explainRefusal } from './refusals.js'
import { RECOPY_ADVICE } from './reporter.js'
import { getWriter } from './status.js'
import { GroupWriter } from './target/group-writer.js'
import { MirrorTarget } from './target/mirror-target.js'
import { release } from './target/staging.js'
import type { MirrorState } from './target/state.js'
import { StateReader } from './target/state-log.js'
import type { Promotion, PromotionJob, PromotionPlan } from './types.js'

/** If the user takes longer than this to answer, the lag is checked again. */
const ANSWER_MS_MAX = 1000

export async function promoteMirror(job: PromotionJob): Promise<Promotion> {
  const { name, target, waitMs } = job
  const writer = await getWriter(target, name)
  const reader = new StateReader(target, name)
  const state = await reader.catchUp()
  if (writer === null) {
    if (state.values.promotion === undefined) throw new Failure(`topic ${mirrorTopicOf(name)} has no mirror's state`)
    return { ...state.values.promotion.result, wasPromoted: true }
  }
  await requireCopySupport(target)
  const isBegun = writer.kind === 'promotion'
  const wait = async () => !isBegun && waitMs !== null && (await catchUp(job, reader, waitMs))
  const isCaughtUp = !job.isDryRun && (await wait())
  const plan = describePlan(name, state, isCaughtUp)
  if (job.isDryRun) return { ...plan, wasPromoted: false, abortedTransactions: 0, ends: [] }
  if (isBegun) job.say('note', 'An earlier promotion was interrupted. This one completes it.')
  else {
    if (!job.acceptsUnfinished) expectFinished(state)
    const askedAt = now()
    await job.confirm(plan)
    if (isCaughtUp && now() - askedAt > ANSWER_MS_MAX && !(await wait())) return promoteMirror(job)
  }
  const quietEnds = isCaughtUp ? new Map([...state.cuts].map(([key, cut]) => [key, cut.endOffset])) : null
  const claimed = await claim(job)
  if (claimed === null) return promoteMirror(job)
  return complete(job, claimed, quietEnds)
}

function expectFinished(state: MirrorState): void {
  const names = [...state.topics].filter(([, row]) => row.isUnfinished && row.id !== null).map(([name]) => `'${name}'`)
  if (names.length === 0 && state.values.checkpoint !== undefined) return
  const listed =
    names.length === 0 ? '' : ` of ${names.slice(0, 10).join(', ')}${names.length > 10 ? ' and others' : ''}`
  throw new Failure(
    `nothing was promoted, because the first copy${listed} is unfinished. Records and the offsets of groups are ` +
      'missing, and transactions may be there in part. To promote it anyway, add --accept-unfinished',
  )
}

/** Fences the mirror, which may begin a new session at the same moment. Resolves with null if it is promoted by now. */
async function claim({ name, target, signal }: PromotionJob): Promise<MirrorTarget | null> {
  for (const retry = target.retry(signal); ; await retry.pause()) {
    signal.throwIfAborted()
    const previous = await getWriter(target, name)
    if (previous === null) return null
    const writer = newCopyWriter('promotion', name, previous)
    try {
      await claimCopies(target, [mirrorTopicOf(name)], writer)
    } catch (error) {
      if (hasCode(error, ErrorCode.PRODUCER_FENCED) && retry.deadline.leftMs > 0) continue
      throw error
    }
    return MirrorTarget.open(target, writer, signal).catch(explainInterruption)
  }
}

async function complete(job: PromotionJob, target: MirrorTarget, quietEnds: ReadonlyMap<string, number> | null) {
  const { state, copies } = target
  try {
    if (state.values.promotion === undefined) {
      const result = await appendStaged(job.name, target, quietEnds)
      await target.update(() => ({ promotion: { result, isSettled: false } }))
    }
    if (!state.values.promotion!.isSettled) await settle(job, target)
    await releaseCopies(target.client, unique([...copies.values()].map(({ topic }) => topic)))
    await deleteMark(job, target)
    await releaseCopies(job.target, [mirrorTopicOf(job.name)])
    return state.values.promotion!.result
  } catch (error) {
    return explainInterruption(error)
  }
}

function explainInterruption(error: unknown): never {
  if (!(error instanceof Failure)) throw error
  const message = `the promotion has begun, but is not complete. Run this command again. The cause: ${error.message}`
  throw new Failure(message, error.status, error.code)
}

async function appendStaged(name: string, target: MirrorTarget, quietEnds: ReadonlyMap<string, number> | null) {
  const lateCommits = await release(target, 'abort')
  const copies = inOrder(target.copies.values())
  const open = sum((await target.confirm(copies)).map(end => end.open.length))
  const isCaughtUp = quietEnds !== null && copies.every(copy => copy.endOffset === (quietEnds.get(copy.name) ?? 0))
  return {
    ...describePlan(name, target.state, isCaughtUp, new Map(copies.map(copy => [copy.name, copy.endOffset]))),
    topics: unique(copies.map(({ topic }) => topic)),
    wasPromoted: false,
    abortedTransactions: lateCommits + open,
    ends: copies.map(({ topic, partition, endOffset }) => ({ topic, partition, endOffset })),
  }
}

async function settle({ say }: PromotionJob, target: MirrorTarget): Promise<void> {
  await target.abortOpenTransactions()
  await target.followStartOffsets()
  const { active, problems } = await new GroupWriter(target).write()
  for (const group of active) say('note', `Group '${group}' has members in the target, and keeps its offsets there.`)
  const { result } = target.state.values.promotion!
  const missing = unique([...result.missing, ...problems])
  await target.update(() => ({ promotion: { result: { ...result, missing }, isSettled: true } }))
  target.staging.neededOffset = target.staging.endOffset
  await target.trim()
}

async function deleteMark({ name, say }: PromotionJob, { client }: MirrorTarget): Promise<void> {
  try {
    await deleteGroup(client, mirrorGroupOf(name))
  } catch (error) {
    if (hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return
    say('problem', `Alerts report this mirror until its group is deleted: ${explainRefusal(error)}`)
  }
}

/** `ends` has the real ends of the copies. Without it, the plan assumes those that the mirror has last reported. */
function describePlan(
  name: string,
  state: MirrorState,
  isCaughtUp: boolean,
  ends?: ReadonlyMap<string, number>,
): PromotionPlan {
  const { checkpoint, problems = [] } = state.values
  const report = new Report()
  const time = (ms: number) => dateOf(ms).toISOString()
  if (checkpoint !== undefined && !isCaughtUp) {
    report.problem(
      'other',
      `What the source got after ${time(checkpoint.timeMs)} may be missing. Transactions that committed later are aborted.`,
    )
  }
  const topics = [...state.topics].filter(([, { id }]) => id !== null)
  const effect = 'Transactions that wrote to it may be there in part.'
  for (const [topic, { isUnfinished, leftOutSinceMs }] of topics) {
    if (isUnfinished) report.problem('other', `The first copy of topic '${topic}' is unfinished. ${effect}`)
    else if (leftOutSinceMs !== null)
      report.problem('other', `Topic '${topic}' may lack records since ${time(leftOutSinceMs)}. ${effect}`)
  }
  for (const topic of checkpoint?.absentTopics ?? [])
    report.problem('other', `Topic '${topic}' was not mirrored, or not completely. ${effect}`)
  for (const [key, { endOffset }] of state.cuts) {
    const end = ends === undefined ? endOffset : (ends.get(key) ?? 0)
    if (end < endOffset)
      report.problem('other', `${key}: the target has lost offsets ${end} to ${endOffset - 1}, which it had.`)
  }
  for (const [key, { stopped, mayLackTombstones }] of state.histories) {
    if (stopped !== null) report.problem('other', `${key} was stopped: ${stopped}.`)
    if (mayLackTombstones)
      report.problem('other', `${key} may lack tombstones, and so have keys that the source has deleted.`)
  }
  // Leave out the mirror's advice to delete a topic, because its copy may be the last one now.
  for (const problem of problems) report.problem('other', `The mirror has reported: ${problem.split(RECOPY_ADVICE)[0]}`)
  for (const [key, { endOffset, sourceEndOffset }] of state.progress) {
    const end = ends?.get(key) ?? Math.max(endOffset, state.cuts.get(key)?.endOffset ?? 0)
    if (end < sourceEndOffset)
      report.problem('other', `${key}: offsets ${end} to at least ${sourceEndOffset - 1} have not arrived.`)
  }
  return {
    name,
    topics: topics.map(([topic]) => topic).sort(),
    isCaughtUp,
    checkpointMs: checkpoint?.timeMs ?? null,
    missing: report.problems,
    unprovenProducers: checkpoint?.unprovenProducers ?? [],
    hasExactOffsets: checkpoint?.hasExactOffsets ?? false,
  }
}
