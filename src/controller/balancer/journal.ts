import { groupBy } from '../../base/lists.js'
import type { Plan } from '../../planner/goal.js'
import { nodesText } from '../../runtime/text.js'
import type { LogLine, Redirect } from './effects.js'
import type { Wait } from './node-watch.js'
import { type MoveReason, type OwnMove, partitionKey } from './state.js'
import type { BalancerTask } from './tasks.js'

const WHY: Readonly<Record<MoveReason, (nodes: string) => string>> = {
  repair: nodes => `to re-create the replicas of ${nodes}`,
  relief: nodes => `to relieve the full disks of ${nodes}`,
  fill: nodes => `to fill ${nodes}`,
}

/** The number of ended moves, by reason and result. The counts survive a change of the controller epoch. */
export type MoveCounts = Partial<Record<`${MoveReason} ${'completed' | 'cancelled'}`, number>>

/** Collects the balancer's log lines, counters and directory moves. It suppresses repeated log lines. */
export class Journal {
  /** Why pending moves cannot start; null if nothing blocks them. */
  wait: Wait | null = null
  /** How many nodes did not report their disks at the last check. */
  silentNodes = 0
  #effects: (LogLine | Redirect)[] = []
  /** The last logged message for each subject, to suppress repetitions. */
  readonly #lastMessages = new Map<string, string>()
  readonly #counts: MoveCounts

  constructor(counts: MoveCounts) {
    this.#counts = counts
  }

  take(): readonly (LogLine | Redirect)[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  send(redirects: readonly Redirect[]): void {
    this.#effects.push(...redirects)
  }

  waits(wait: Wait | null): void {
    this.wait = wait
    this.#logOnce('wait', wait?.cause === 'outage' ? 'warn' : 'info', wait && `automatic balancing waits: ${wait.text}`)
  }

  unanswered(failures: ReadonlyMap<number, string>, areOthersSilent: boolean): void {
    this.silentNodes = failures.size
    const [first] = failures.values()
    const consequence = areOthersSilent
      ? 'It balances by the number of replicas, without regard to free space, and relieves no disks'
      : 'It moves no replicas there'
    const message = `automatic balancing cannot read the log directories of ${nodesText([...failures.keys()])}`
    this.#logOnce('silence', 'warn', first === undefined ? null : `${message}: ${first}. ${consequence}`)
  }

  planned(task: BalancerTask, { moves, blockers }: Plan): void {
    const { reason, nodes } = task
    const counts = Array.from(
      groupBy(blockers, one => one.reason),
      ([name, all]) => [name, all.length],
    )
    const fields = { reason, nodes, ...(counts.length > 0 ? { obstacles: Object.fromEntries(counts) } : {}) }
    if (moves.length > 0) {
      this.#lastMessages.delete(reason)
      this.#log('info', fields, `automatic balancing plans ${moves.length} moves ${describeTask(task)}`)
    } else if (reason === 'fill') this.#log('info', fields, `automatic balancing has filled ${nodesText(nodes)}`)
    else this.#logOnce(reason, 'warn', `automatic balancing finds no move ${describeTask(task)}`, fields)
  }

  started(move: OwnMove, task: BalancerTask): void {
    const { reason, from, to, directories, bytes } = move
    const fields = { reason, from, to, bytes, ...(directories.some(Boolean) ? { directories } : {}) }
    this.#log('info', fields, `automatic balancing moves ${partitionKey(move)} ${describeTask(task)}`)
  }

  /** Counts an ended move, and logs it if it failed. `failure` is null if the move has completed. */
  ended(move: OwnMove, failure: string | null): void {
    const { reason, from, to } = move
    const kind = `${reason} ${failure === null ? 'completed' : 'cancelled'}` as const
    this.#counts[kind] = (this.#counts[kind] ?? 0) + 1
    if (failure === null) return
    this.#log(
      'info',
      { reason, from, to },
      `automatic balancing gives up the move of ${partitionKey(move)}: ${failure}`,
    )
  }

  #logOnce(subject: string, level: LogLine['level'], message: string | null, fields: object = {}): void {
    if (message !== null && message !== this.#lastMessages.get(subject)) this.#log(level, fields, message)
    this.#lastMessages.set(subject, message ?? '')
  }

  #log(level: LogLine['level'], fields: object, message: string): void {
    this.#effects.push({ type: 'log', level, fields, message })
  }
}

function describeTask({ reason, nodes }: BalancerTask): string {
  return WHY[reason](nodesText(nodes))
}
