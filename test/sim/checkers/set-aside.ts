import * as batch from '#protocol/records/batch.js'
import { listFiles } from '../disk-files.js'
import type { World } from '../world.js'
import { Violation } from './history.js'
import { batchAt, type LoggedBatch, type NodeLog } from './logs.js'

interface GivenUp {
  readonly nodeId: number
  readonly partition: string
  batches: readonly LoggedBatch[]
}

/** Committed records whose loss an operator has accepted stay on each disk that had them: in the log, or set aside. */
export class SetAsideChecker {
  readonly #world: World
  readonly #givenUp: GivenUp[] = []
  /** The batches that a fault has damaged. A repair writes new batch objects, which are not in this set. */
  readonly #scarred = new WeakSet<LoggedBatch>()

  constructor(world: World) {
    this.#world = world
  }

  /** A node has these committed batches, but the new leader does not. */
  givenUp(nodeId: number, partition: string, batches: readonly LoggedBatch[]): void {
    if (batches.length > 0 && !this.#world.logs.isCompacted(partition))
      this.#givenUp.push({ nodeId, partition, batches })
  }

  /**
   * Stops expecting a node to keep these batches, because a fault has damaged them. This holds whether they are passed
   * to `givenUp` before or after this call.
   */
  scarred(batches: readonly LoggedBatch[]): void {
    for (const found of batches) this.#scarred.add(found)
  }

  /** A power failure has made the log watcher read a log again. Its damaged batches are still damaged. */
  rescanned(before: NodeLog, after: NodeLog | undefined): void {
    const damaged = new Set(before.batches().flatMap(found => (this.#scarred.has(found) ? identify(found) : [])))
    if (damaged.size > 0) this.scarred(after?.batches().filter(found => damaged.has(identify(found))) ?? [])
  }

  /**
   * Stops expecting a node to keep the batches that match `isGone`, after the loss of a disk or a deletion of old
   * records.
   */
  release(nodeId: number, isGone: (partition: string, found: LoggedBatch) => boolean): void {
    for (const one of this.#givenUp) {
      if (one.nodeId === nodeId) one.batches = one.batches.filter(found => !isGone(one.partition, found))
    }
  }

  /** Call at the end. `isCommitted` tells the batches that a later election has brought back. */
  check(isCommitted: (partition: string, found: LoggedBatch) => boolean): void {
    for (const { nodeId, partition, batches } of this.#givenUp) {
      const dropped = batches.filter(
        found => !isCommitted(partition, found) && !this.#scarred.has(found) && !found.isVoid,
      )
      if (dropped.length === 0) continue
      const stored = this.#storedBatches(nodeId, partition)
      const missing = dropped.find(found => !stored.has(identify(found)))
      if (missing !== undefined) {
        const text = `node ${nodeId} has destroyed offset ${missing.baseOffset} of ${partition}`
        throw new Violation(`dropped records are set aside: ${text}, of epoch ${missing.leaderEpoch}`)
      }
      this.#world.coverage.count('dropped records were set aside')
    }
  }

  /** The intact batches in all folders of a partition that are neither incomplete nor about to be deleted. */
  #storedBatches(nodeId: number, partition: string): Set<string> {
    const stored = new Set<string>()
    for (const [path, bytes] of listFiles(this.#world.nodes[nodeId - 1]!.disk)) {
      const folder = path.split('/').at(-2)!
      if (!path.endsWith('.log') || folder.split('.')[0] !== partition || /(\.part|-delete)$/.test(folder)) continue
      for (let at = 0; at + batch.BATCH_HEADER_BYTES <= bytes.length;) {
        const size = batch.sizeInBytes(bytes, at)
        // A fault may have damaged an earlier batch of the file.
        const isIntact = size >= batch.BATCH_HEADER_BYTES && at + size <= bytes.length && batch.hasValidCrc(bytes, at)
        if (isIntact) stored.add(identify(batchAt(bytes, at, 0)))
        at += isIntact ? size : 1
      }
    }
    return stored
  }
}

function identify({ baseOffset, leaderEpoch, crc }: LoggedBatch): string {
  return `${baseOffset} ${leaderEpoch} ${crc}`
}
