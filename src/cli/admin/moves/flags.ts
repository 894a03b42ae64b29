/** The flags of all commands that move replicas. */
import { type Command, InvalidArgumentError } from 'commander'
import { withoutUnit } from '../../../config/units.js'
import { PARALLEL_MAX } from '../../../planner/goal.js'
import { DEFAULT_PARALLEL, DEFAULT_THROTTLE, THROTTLE_BYTES_MIN } from '../../../tools/balance/settings.js'
import { integer, nonEmpty, once } from '../../flag-values.js'
import { withConfirmationFlags } from '../definition.js'
import { sizeText } from '../table.js'

export interface MoveFlags {
  /** The replication rate limit for each node, in bytes per second. */
  readonly throttle?: number | 'none'
  readonly parallel?: number
  readonly savePlan?: string
  readonly dryRun?: boolean
  readonly yes?: boolean
}

/** Adds --dry-run, --yes, --throttle, --parallel and --save-plan to a command that calls `runPlan`. */
export function withMoveFlags(command: Command): Command {
  const rate = `bytes per second for each broker, such as 200MiB, or none (default: ${sizeText(DEFAULT_THROTTLE)})`
  const count = `number of partitions that move at the same time (default: ${DEFAULT_PARALLEL})`
  return withConfirmationFlags(command)
    .option('--throttle <rate>', rate, throttle)
    .option('--parallel <count>', count, integer(1, PARALLEL_MAX))
    .option('--save-plan <file>', 'save the plan as reassignment JSON for `cluster reassign`', once(nonEmpty))
}

export function throttle(text: string): number | 'none' {
  if (text === 'none') return text
  const converted = withoutUnit('.throttled.rate', text)
  if (!converted.ok)
    throw new InvalidArgumentError(`${converted.message.replace(/^[^:]*: (.)/, (_, first) => first.toUpperCase())}.`)
  const rate = Number(converted.text)
  if (Number.isSafeInteger(rate) && rate >= THROTTLE_BYTES_MIN) return rate
  throw new InvalidArgumentError('Allowed are none, and bytes per second from 1KiB on, such as 200MiB.')
}
