import { Violation } from '../checkers/history.js'
import { splitPartition } from '../checkers/logs.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { contentOf, partitionOf } from './checker.js'

const LOOK_MS = 500

/**
 * Plays the operator who chooses the guess for a flipped bit of an only replica. No node may flip that bit earlier. The
 * operator also gives up unsynced records that a power failure has destroyed, if their node waits for that.
 */
export class GuessOperator {
  readonly #world: World
  /** The intact content of the files whose bit is not chosen yet. */
  readonly #unchosen = new Set<{ node: SimNode; path: string; intact: Buffer }>()
  /** The nodes that have had such a bit, by partition. A restart makes a node forget the choice, so we keep looking. */
  readonly #watched = new Map<string, SimNode>()
  /** The replicas, as `<node> <partition>`, that have lost the last copy of unsynced records. */
  readonly #lost = new Set<string>()

  constructor(world: World) {
    this.#world = world
  }

  /** Notes a flipped bit. `intact` is the file's earlier content, or null if the node may restore the bit unasked. */
  flipped(node: SimNode, path: string, intact: Buffer | null): void {
    if (this.#watched.size === 0) this.#lookLater()
    this.#watched.set(`${node.id} ${partitionOf(path)}`, node)
    if (intact !== null) this.#unchosen.add({ node, path, intact })
  }

  lost(node: SimNode, partition: string): void {
    if (this.#watched.size === 0) this.#lookLater()
    this.#watched.set(`${node.id} ${partition}`, node)
    this.#lost.add(`${node.id} ${partition}`)
  }

  /** Whether a replica may refuse reads until the operator has given up its lost records. */
  mayAwaitGiveUp(nodeId: number, partition: string): boolean {
    return this.#lost.has(`${nodeId} ${partition}`)
  }

  /** Is called when a node logs that it has repaired a replica. */
  repaired(node: SimNode): void {
    for (const { path, intact } of [...this.#unchosen].filter(one => one.node === node)) {
      if (!contentOf(node, { path }).equals(intact)) continue
      this.#world.fail(new Violation(`a repair never guesses at bytes: node ${node.id} has changed ${path} unasked`))
    }
  }

  #lookLater(): void {
    this.#world.scheduler.after(LOOK_MS, null, 'guess', () => {
      for (const [key, node] of this.#watched) if (node.state === 'up') this.#choose(node, key.split(' ')[1]!)
      this.#lookLater()
    })
  }

  #choose(node: SimNode, name: string): void {
    const [topic, partition] = splitPartition(name)
    const repairs = node.broker?.parts?.broker?.additions.repairs
    const guesses = repairs?.guessesFor({ topic, partition }) ?? []
    if (node.logOf(topic, partition) === undefined) return
    if (guesses.length === 0) {
      const damaged = this.#lost.has(`${node.id} ${name}`) ? repairs?.status().damaged : undefined
      const ranges = damaged?.find(one => one.topic === topic && one.partition === partition)?.missing ?? []
      for (const { fromOffset, toOffset } of ranges) this.#world.logs.givenUp(name, fromOffset, toOffset)
      if (ranges.length > 0) repairs!.perform({ action: 'give-up', topic, partition, ranges, unreachable: [] })
      return
    }
    for (const one of this.#unchosen)
      if (one.node === node && partitionOf(one.path) === name) this.#unchosen.delete(one)
    this.#world.coverage.count('damage: guess chosen')
    repairs!.perform({ action: 'guess', topic, partition, ranges: [], unreachable: [] }, guesses)
  }
}
