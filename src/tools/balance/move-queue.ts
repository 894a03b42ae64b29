import { groupBy } from '../../base/lists.js'
import type { BlockReason, Move, MoveBlocker } from '../../planner/goal.js'
import { copiedBytes } from '../../planner/outcome.js'
import { copiesOf, EMPTY_MOVES_MAX, INSTANT_MOVES_MAX, kindOfMove } from '../../planner/schedule.js'

/** For each move that may run in parallel, the scheduler gets this many queued moves to choose from. */
const CHOICES = 4

/** Queues the moves that have not started. Hands out a few at a time, so each poll reads few partitions. */
export class MoveQueue {
  /** The bytes that the queued moves will copy, by the sizes in the plan. */
  bytes = 0
  readonly #waiting = { instant: new Set<Move>(), empty: new Set<Move>(), copying: new Set<Move>() }
  readonly #blocked = new Map<Move, BlockReason>()

  /** Interleaves the moves by source and target nodes, so that the first moves use different nodes. */
  constructor(moves: readonly Move[]) {
    let routes = [...groupBy(moves, move => `${move.from[0]} ${copiesOf(move).map(({ node }) => node)}`).values()]
    for (let at = 0; routes.length > 0; routes = routes.filter(({ length }) => length > at)) {
      for (const route of routes) this.#waiting[kindOfMove(route[at]!)].add(route[at]!)
      at++
    }
    for (const move of moves) this.bytes += copiedBytes(move)
  }

  get length(): number {
    const { instant, empty, copying } = this.#waiting
    return instant.size + empty.size + copying.size + this.#blocked.size
  }

  /** Whether the queue is empty or has only blocked moves. */
  get isStuck(): boolean {
    return this.length === this.#blocked.size
  }

  get blockers(): MoveBlocker[] {
    return [...this.#blocked].map(([{ topic, partition }, reason]) => ({ topic, partition, reason }))
  }

  /** The moves that should start next. */
  next(parallel: number): Move[] {
    const { instant, empty, copying } = this.#waiting
    return [
      ...firstOf(instant, INSTANT_MOVES_MAX),
      ...firstOf(empty, EMPTY_MOVES_MAX),
      ...firstOf(copying, parallel * CHOICES),
    ]
  }

  /** Removes the started moves from the queue, and sets the blocked ones aside. */
  settle(started: readonly Move[], blocked: ReadonlyMap<Move, BlockReason>): void {
    for (const move of [...started, ...blocked.keys()]) this.#waiting[kindOfMove(move)].delete(move)
    for (const move of started) this.bytes -= copiedBytes(move)
    for (const [move, blockReason] of blocked) this.#blocked.set(move, blockReason)
  }

  /** Puts the blocked moves back at the end of the queue. */
  retryBlocked(): void {
    for (const move of this.#blocked.keys()) this.#waiting[kindOfMove(move)].add(move)
    this.#blocked.clear()
  }
}

function* firstOf(moves: Iterable<Move>, count: number): Generator<Move> {
  for (const move of moves) {
    if (count-- === 0) return
    yield move
  }
}
