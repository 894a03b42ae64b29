import { ascending, unique } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import type { Risk } from '../../../kafka-client/admin/stop-risks.js'
import { risksOfStopping } from '../../../kafka-client/admin/stop-survey.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { nodesText } from '../../../runtime/text.js'
import type { AdminSession } from '../session.js'

const POLL_MS = 500

interface Options {
  /** How long to wait until stopping is safe, in ms; true for no limit. */
  readonly wait?: number | true
  readonly acceptDowntime?: boolean
}

export async function safeToStop(session: AdminSession, options: Options, ids: readonly number[]): Promise<void> {
  const nodes = ascending(unique(ids))
  const question = { stopping: nodes, acceptsDowntime: options.acceptDowntime === true }
  let outcome = [] as Risk[] | Failure
  let told = ''
  await poll(options.wait === true ? Infinity : (options.wait ?? 0), POLL_MS, async () => {
    outcome = await risksOfStopping(session.client, question).catch(unreachable)
    if (!(outcome instanceof Failure) && (outcome.length === 0 || outcome.some(({ mayPass }) => !mayPass))) return true
    // Print a line whenever the reason for waiting changes. A progress line would not appear in a script's log.
    const { message, reason } = outcome instanceof Failure ? { message: outcome.message, reason: '-' } : outcome[0]!
    if (options.wait !== undefined && reason !== told) session.terminal.note(`Waiting: ${message}`)
    told = reason
    return false
  })
  if (outcome instanceof Failure) throw outcome
  const safe = outcome.length === 0
  const lines = safe ? [`It is safe to stop ${nodesText(nodes)}.`] : outcome.map(({ message }) => message)
  await session.show({ nodes, safe, reasons: outcome }, lines)
  if (!safe) throw new Failure(`it is not safe to stop ${nodesText(nodes)}`)
}

function unreachable(error: unknown): Failure {
  if (error instanceof Failure && error.status === Status.UNREACHABLE) return error
  throw error
}
