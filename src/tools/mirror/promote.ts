/*
 * A promotion turns the mirrored topics into ordinary, writable topics. Each step can be repeated, so running the
 * command again completes an interrupted promotion.
 *
 *   1. Become the only writer of the mirrored topics and of the topic with the mirror's state. This fences the mirror.
 *   2. Append the batches that still wait in the state topic. If the last checkpoint does not include a transaction,
 *      turn its COMMIT markers into ABORT markers. If a source log ends with an offset gap, pad the mirrored log too.
 *   3. Abort the open transactions, and apply the checkpoint's log start offsets and consumer group offsets. Move
 *      back each offset that is beyond the end of its log.
 *   4. Unlock the mirrored topics, then the state topic. Producers can now write, so step 3 is never repeated.
 */

import { strict as assert } from 'node:assert'
import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { sum, unique } from '../../base/lists.js'
import { deleteGroup } from '../../kafka-client/admin/groups.js'
import { mirrorGroupOf, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { claimCopies, newCopyWriter, releaseCopies, requireCopySupport } from '../../kafka-client/copies/copy-topics.js'
import { Failure, hasCode, Status } from '../../kafka-client/failure.js'
import { inOrder } from '../../kafka-client/partitions.js'
import { textOf } from '../transfer/report.js'
import { catchUp } from './catch-up.js'
import { describeGroups, describePlan, withoutRemedy, withProblems } from './promotion-plan.js'
import { explainRefusal } from './refusals.js'
import { getWriter } from './status.js'
import { compareGroups, GroupWriter } from './target/group-writer.js'
import { MirrorTarget } from './target/mirror-target.js'
import { release } from './target/staging.js'
import { type MirrorState, paddedEndOf } from './target/state.js'
import { StateReader } from './target/state-log.js'
import type { Promotion, PromotionJob, PromotionPlan } from './types.js'

/** If the user takes longer than this to answer, the lag is checked again. */
const ANSWER_MS_MAX = 1000
export const INCOMPLETE_STATUS = 4

export async function promoteMirror(job: PromotionJob): Promise<Promotion> {
  const { name, target, waitMs, clock } = job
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
  const isQuiet = !job.isDryRun && (await wait())
  const quietEnds = listEnds(state)
  const groups = isBegun ? { ahead: [], active: [] } : await compareGroups(target, () => reader.catchUp())
  const undecided = describeGroups(groups, job.groupOffsets)
  // Start over if the source has received new records since we saw it idle. The end offsets in `state` are current,
  // because `compareGroups` has just reread the state topic.
  if (isQuiet && !isDeepStrictEqual(listEnds(state), quietEnds)) return promoteMirror(job)
  const plan = withProblems({ ...describePlan(name, state, isQuiet), groupsAhead: groups.ahead }, undecided)
  if (job.isDryRun) return { ...plan, wasPromoted: false, abortedTransactions: 0, ends: [] }
  if (isBegun) job.say('note', 'An earlier promotion was interrupted. This one completes it.')
  else {
    if (!job.acceptsUnfinished) expectFinished(state)
    if (job.isStrict) expectComplete(plan)
    const askedAt = clock.now()
    await job.confirm(plan)
    if (isQuiet && clock.now() - askedAt > ANSWER_MS_MAX && !(await wait())) return promoteMirror(job)
  }
  if (job.isStrict && !isBegun) expectComplete(withProblems(describePlan(name, state, isQuiet), undecided))
  const ends = isQuiet ? listEnds(state) : null
  const claimed = await claim(job)
  if (claimed === null) return promoteMirror(job)
  return complete(job, claimed, ends)
}

function listEnds({ cuts }: MirrorState): Map<string, number> {
  return new Map([...cuts].map(([key, cut]) => [key, paddedEndOf(cut)]))
}

function expectComplete({ missing, unprovenProducers }: PromotionPlan): void {
  const unproven = unprovenProducers.map(id => `The last transaction of producer ${id} is not proven to be whole.`)
  if (missing.length + unproven.length === 0) return
  const listed = [...missing.map(textOf), ...unproven].slice(0, 10).join(' ')
  throw new Failure(`nothing was promoted, because the copy is incomplete (--strict). ${listed}`, INCOMPLETE_STATUS)
}

function expectFinished(state: MirrorState): void {
  const names = [...state.topics].filter(([, row]) => row.isUnfinished && row.id !== null).map(([name]) => `'${name}'`)
  if (names.length === 0 && state.values.checkpoint !== undefined) return
  const listed =
    names.length === 0 ? '' : ` of ${names.slice(0, 10).join(', ')}${names.length > 10 ? ' and others' : ''}`
  throw new Failure(
    `nothing was promoted, because the first copy${listed} is unfinished. Records and consumer group offsets are ` +
      'missing, and transactions may be there in part. To promote it anyway, add --accept-unfinished',
    Status.FAILED,
    ErrorCode.POLICY_VIOLATION,
  )
}

/** Fences the mirror, which may begin a new session at the same moment. Resolves with null if it is promoted by now. */
async function claim({ name, target, signal, clock }: PromotionJob): Promise<MirrorTarget | null> {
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
    return MirrorTarget.open(target, writer, signal, clock).catch(explainInterruption)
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
    assert(state.values.promotion!.isSettled, 'producers write only after the last change of a promotion')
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
  await target.padEmptyTails()
  const copies = inOrder(target.copies.values())
  const open = sum((await target.confirm(copies)).map(end => end.open.length))
  const isQuiet = quietEnds !== null && copies.every(copy => copy.endOffset === (quietEnds.get(copy.name) ?? 0))
  return {
    ...describePlan(name, target.state, isQuiet, new Map(copies.map(copy => [copy.name, copy.endOffset]))),
    topics: unique(copies.map(({ topic }) => topic)),
    wasPromoted: false,
    abortedTransactions: lateCommits + open,
    ends: copies.map(({ topic, partition, endOffset }) => ({ topic, partition, endOffset })),
  }
}

async function settle({ groupOffsets }: PromotionJob, target: MirrorTarget): Promise<void> {
  await target.abortOpenTransactions()
  await target.followStartOffsets()
  const writer = new GroupWriter(target, groupOffsets === 'source')
  const refusals = await writer.write()
  if (groupOffsets === 'source') await writer.removeSurplus()
  const uncapped = await writer.capOffsets()
  const groups = await compareGroups(target.client, async () => target.state)
  const problems = [...refusals, ...uncapped, ...describeGroups(groups, groupOffsets).map(withoutRemedy)]
  const result = withProblems({ ...target.state.values.promotion!.result, groupsAhead: groups.ahead }, problems)
  await target.update(() => ({ promotion: { result, isSettled: true } }))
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
