/** `ottla apply`: plans, asks, applies, and checks the result. */
import { hash } from 'node:crypto'
import { unique } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { Failure, missing, nullIfFailure, shellWord, usage } from '../../../kafka-client/failure.js'
import { LATEST, listOffsets } from '../../../kafka-client/offsets.js'
import { findTopics } from '../../../kafka-client/partitions.js'
import { abridged, counted } from '../../../runtime/text.js'
import { type ApplyOptions, carryOut } from '../../../tools/apply/carry-out.js'
import { compare } from '../../../tools/apply/compare.js'
import type { Definition } from '../../../tools/apply/file/definition.js'
import { matchesName } from '../../../tools/apply/file/ownership.js'
import { type Remark, type Step, stepsOf } from '../../../tools/apply/plan.js'
import { readCluster } from '../../../tools/apply/read-cluster.js'
import { MESSAGES_MAX, review } from '../../../tools/apply/review.js'
import { findHiddenTopics } from '../../../tools/transfer/source/hidden.js'
import { MISMATCH_STATUS } from '../schemas/arguments.js'
import type { AdminSession } from '../session.js'
import { countChanges, describeSteps, planLines } from './plan-text.js'
import { readFiles } from './read-files.js'

interface Flags {
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly json?: boolean
  readonly prune?: boolean
  readonly force?: boolean
  readonly plan?: string
  readonly allowDataLoss?: readonly string[]
  readonly resetPassword?: readonly string[]
}

const POLL_MS = 200
const PLAN_ID_LENGTH = 12

export async function apply(session: AdminSession, flags: Flags, paths: readonly string[]): Promise<void> {
  const { client, terminal, env } = session
  const wanted = await readFiles(session, paths, flags.prune === true)
  const users = wanted.users.map(({ name }) => name)
  const unknown = flags.resetPassword?.find(pattern => !users.some(name => matchesName(pattern, name)))
  if (unknown !== undefined) throw usage(`--reset-password: in the files, ${missing('user', unknown, users).message}`)
  const options = { client, registry: await session.registry(), env, force: flags.force }
  const { id, steps, state, changes, losses, notes } = await makePlan(session, wanted, options, flags)
  for (const note of notes) terminal.note(`Note: ${note}`)
  const data = { plan: id, changes, notes }
  const scope = flags.prune ? '' : ' (without --prune, nothing is removed)'
  if (steps.length === 0) return session.show({ ...data, applied: 0 }, [`No changes${scope}.`])

  const lines = [...(await planLines(changes)), '', `Plan ${id}: ${countChanges(changes)}.`]
  if (!flags.json) await terminal.print(lines)
  const loss = losses.length > 0 ? `, and lose records of ${abridged(losses)}` : ''
  const action = `apply ${counted(steps.length, 'change')}${loss}`
  let applied = 0
  try {
    if (flags.plan !== undefined && flags.plan !== id)
      throw new Failure(`nothing was changed: the cluster or the files have changed since plan ${flags.plan}`)
    if (flags.dryRun) throw new Failure('the cluster differs from the files', MISMATCH_STATUS)
    const forbidden = losses.filter(topic => !flags.allowDataLoss?.some(pattern => matchesName(pattern, topic)))
    if (flags.yes && forbidden.length > 0) {
      const remedy = forbidden.slice(0, MESSAGES_MAX).map(topic => `--allow-data-loss ${shellWord(topic)}`)
      throw usage(
        `nothing was changed: --yes alone does not permit a loss of records. To accept it, add ${remedy.join(' ')}`,
      )
    }
    // A question needs the plan in view, even if standard output goes elsewhere.
    await session.confirm(
      action,
      data,
      flags.json || (!terminal.stdio.stdout.isTTY && terminal.stdio.stdin.isTTY) ? lines : [],
    )
    if (!flags.yes && (await makePlan(session, wanted, options, flags)).id !== id) {
      throw new Failure('nothing was changed: the cluster has changed since the plan was shown. Run the command again')
    }
    await carryOut(steps, state, options, done => {
      applied += done.length
      terminal.progress(`${applied} of ${steps.length} changes applied`)
    }).catch((error: unknown) => {
      terminal.note(`Stopped after ${applied} of ${counted(steps.length, 'change')}. The next plan has the rest.`)
      throw error
    })
    await expectApplied(session, wanted, options, steps)
  } finally {
    if (flags.json) await session.show({ ...data, applied }, [])
  }
  if (!flags.json) await terminal.print([`Applied ${counted(applied, 'change')}.`])
}

/** Reads the cluster, and makes and validates a plan. Its id changes with everything to which a person consents. */
async function makePlan(
  session: AdminSession,
  wanted: Definition,
  options: ApplyOptions,
  { resetPassword = [], dryRun }: Flags,
) {
  const { client, registry } = options
  const state = await readCluster(client, registry, wanted)
  const plan = compare(wanted, state, user => resetPassword.some(pattern => matchesName(pattern, user)))
  const { refusals, warnings, unchecked } = await review(plan, state, { ...options, dryRun })
  const owned = wanted.owns.filter(({ section, isException }) => section === 'topics' && !isException)
  const selection = { topics: owned.map(({ pattern }) => pattern), exclude: [] }
  const hidden = owned.length === 0 ? [] : await findHiddenTopics(client, selection, false)
  if (hidden.length > 0) unchecked.push('The files may own topics that this user may not see. They are not pruned.')
  const textsOf = (remarks: readonly Remark[], others: readonly string[]) => {
    const texts = remarks
      .slice(0, MESSAGES_MAX)
      .map(({ place, text, command }) =>
        place.describe(
          command === undefined ? text : `${text}. To change it, run: ${session.formatCommand(...command)}`,
        ),
      )
    return [
      ...texts,
      ...(remarks.length > MESSAGES_MAX ? [`and ${remarks.length - MESSAGES_MAX} more`] : []),
      ...unique(others),
    ]
  }
  const problems = textsOf(plan.problems, refusals)
  for (const problem of problems.length > 1 ? problems : []) session.terminal.note(problem)
  const summary = problems.length > 1 ? `the plan has ${plan.problems.length + refusals.length} problems` : problems[0]
  if (summary !== undefined) throw new Failure(`nothing was changed: ${summary}`)

  const { steps } = plan
  const changes = describeSteps(steps, warnings, state)
  const losses = unique(warnings.flatMap(({ losingTopic }) => losingTopic ?? []))
  // The warnings count records, which keep arriving, so only the topics that would lose some are part of the id.
  const topicIds = steps.map(({ name }) => state.topics.get(name)?.id)
  const identity = [
    (await client.metadata([])).clusterId,
    changes.map(({ warnings: _, ...change }) => change),
    topicIds,
    losses,
  ]
  const id = hash('sha256', JSON.stringify(identity)).slice(0, PLAN_ID_LENGTH)
  return { id, steps, state, changes, losses, notes: textsOf(plan.notes, unchecked) }
}

/** Waits until the cluster shows the changes and serves new partitions, so that the next command can rely on them. */
async function expectApplied(
  { terminal }: AdminSession,
  wanted: Definition,
  { client, registry }: ApplyOptions,
  steps: readonly Step[],
): Promise<void> {
  let left: readonly Step[] = []
  const isApplied = async () => {
    left = compare(wanted, await readCluster(client, registry, wanted)).steps
    return left.length === 0
  }
  // Every step was acknowledged. A read can still fail, for example because the user's own password has changed.
  const note = (error: unknown) =>
    nullIfFailure(error) ?? terminal.note(`Note: the result could not be checked: ${(error as Error).message}`)
  if ((await poll(client.timeoutMs, POLL_MS, isApplied).catch(note)) === false) {
    const names = abridged(unique(left.map(({ name }) => name || 'the cluster')))
    throw new Failure(
      `all changes were accepted, but these differ from the files again: ${names}. Another program may be changing them`,
    )
  }
  const names = stepsOf(steps, 'createTopic', 'addPartitions').map(({ name }) => name)
  if (names.length === 0) return
  await findTopics(client, names)
    .then(topics =>
      listOffsets(
        client,
        topics.flatMap(({ partitions }) => partitions),
        LATEST,
      ),
    )
    .catch(note)
}
