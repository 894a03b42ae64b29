/** `ottla mirror promote`: ends a mirror, and makes its topics writable. */
import { once } from 'node:events'
import { Failure, Status, usage } from '../../../kafka-client/failure.js'
import { abridged } from '../../../runtime/text.js'
import { INCOMPLETE_STATUS, promoteMirror } from '../../../tools/mirror/promote.js'
import { listMirrors } from '../../../tools/mirror/status.js'
import type { Promotion, PromotionPlan } from '../../../tools/mirror/types.js'
import { textOf } from '../../../tools/transfer/report.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { isInterruption, runJob } from './job.js'
import { resolveSource, type SourceFlags } from './source.js'
import { noMirror } from './status.js'

const WAIT_MS = 60_000
const LISTED_MAX = 20

interface Options extends SourceFlags {
  readonly name?: string
  /** The value of --wait in ms, or false for --no-wait. */
  readonly wait?: number | false
  readonly acceptUnfinished?: boolean
  readonly strict?: boolean
  readonly groupOffsets?: 'source' | 'target'
  readonly source?: string
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export async function promote(session: AdminSession, options: Options): Promise<void> {
  const { terminal } = session
  const { wait = WAIT_MS, acceptUnfinished: acceptsUnfinished = false, dryRun: isDryRun = false } = options
  const { strict: isStrict, groupOffsets } = options
  if (isStrict && (wait === false || acceptsUnfinished || isDryRun)) {
    throw usage('--strict waits for a complete copy, so it excludes --no-wait, --accept-unfinished and --dry-run')
  }
  const connector = await resolveSource(options.source, options, session.env)
  const name = options.name ?? (await findOnlyMirror(session))
  // Refuse before the wait, during which the producers are stopped.
  if (!isDryRun && !options.yes && !terminal.stdio.stdin.isTTY) await terminal.expectConsent(`promote mirror '${name}'`)
  const waitMs = wait === false ? null : wait
  let isShown = false
  await runJob(session, connector, async ports => {
    const confirm = async (plan: PromotionPlan) => {
      const interrupted = once(ports.signal, 'abort').then(() => terminal.stdio.stdin.destroy())
      await Promise.race([session.confirm(describeAction(plan), toData(plan), describePlan(plan)), interrupted])
      ports.signal.throwIfAborted()
      terminal.progress('Promoting')
    }
    if (waitMs !== null && !isDryRun) terminal.progress('Waiting until the lag is 0 and the source gets nothing new')
    const openSource = (addresses: string) => connector.open(addresses)
    const choices = { waitMs, acceptsUnfinished, isDryRun, isStrict, groupOffsets }
    const result = await promoteMirror({ ...ports, ...choices, name, openSource, confirm })
    if (isDryRun && !result.wasPromoted) {
      const first = waitMs === null ? '' : 'wait for a lag of 0 if the source answers, and then '
      await session.confirm(first + describeAction(result), toData(result), describePlan(result))
    } else await session.show(toData(result), describeResult(result))
    isShown = true
    if (!isDryRun && result.missing.length + result.unprovenProducers.length > 0) {
      const advice = 'The warnings say what. The promotion is complete, so repeating it changes nothing'
      throw new Failure(`the topics are writable, but something may be missing. ${advice}`, INCOMPLETE_STATUS)
    }
  }).catch(error => {
    if (!isInterruption(error)) throw error
    if (isShown) return
    throw new Failure(
      'interrupted. If `ottla mirror status` shows "promoting", run this command again',
      Status.INTERRUPTED,
    )
  })
}

export async function findOnlyMirror(session: AdminSession): Promise<string> {
  const names = await listMirrors(session.client)
  if (names.length === 0) throw noMirror(session)
  if (names.length > 1)
    throw usage(`the cluster has several mirrors; choose one with --name: ${abridged(names, LISTED_MAX)}`)
  return names[0]!
}

function toData({ missing, ...rest }: PromotionPlan) {
  return { ...rest, missingDetails: missing }
}

function describeAction({ name, topics }: PromotionPlan): string {
  return `end mirror '${name}' for good, and make ${counted(topics.length, 'topic')} writable`
}

function describePlan(plan: PromotionPlan): string[] {
  const { topics, isCaughtUp, checkpointMs, unprovenProducers, hasExactOffsets } = plan
  const warnings = plan.missing.map(textOf)
  if (unprovenProducers.length > 0) {
    warnings.push(
      `The last transaction of these producer ids is not proven to be whole: ${abridged(unprovenProducers, LISTED_MAX)}.`,
    )
  }
  if (!hasExactOffsets && checkpointMs !== null) {
    warnings.push('The consumer group offsets may not match the records exactly, so a pipeline may repeat some input.')
  }
  return [
    `Topics: ${abridged(topics, LISTED_MAX) || 'none'}`,
    ...(isCaughtUp && plan.missing.length === 0 ? ['The source has answered, and the lag was 0.'] : []),
    ...warnings.map(warning => `Warning: ${warning}`),
  ]
}

function describeResult(result: Promotion): string[] {
  const { name, topics, wasPromoted, abortedTransactions: aborted } = result
  const verb = wasPromoted ? 'was promoted before' : 'is promoted'
  return [
    ...describePlan(result),
    ...(aborted > 0 ? [`Aborted transactions, counted once for each of their partitions: ${aborted}`] : []),
    `Mirror '${name}' ${verb}. Producers can write to its ${counted(topics.length, 'topic')}.`,
  ]
}
