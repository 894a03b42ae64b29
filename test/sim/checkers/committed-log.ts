import type { LoggedBatch, NodeLog } from './logs.js'

/**
 * The committed records of one partition. By log matching, an offset and a leader epoch identify a record.
 *
 *   start                 destroyedFrom              end
 *     |--- a disk has them ---|--- no copy is left ---|
 */
export class CommittedLog {
  /** The highest log start offset of a leader. Replicas may differ below it, as in Kafka. */
  start = 0
  /** Faults have destroyed every copy of the record at this offset; Infinity if there is no such record. */
  destroyedFrom = Infinity
  /** Leaders of earlier epochs have a history that was given up, so their high watermarks do not count. */
  #firstLeaderEpoch = -1
  /** The leader epoch by offset. */
  readonly #epochs: (number | undefined)[] = []

  get end(): number {
    return this.#epochs.length
  }

  /** Every leader must have the records below this offset, unless an operator has accepted their loss. */
  get requiredEnd(): number {
    return Math.min(this.end, this.destroyedFrom)
  }

  /** The leader with this log has these offsets. */
  commit(log: NodeLog, leaderEpoch: number, logStartOffset: number, highWatermark: number): void {
    if (leaderEpoch < this.#firstLeaderEpoch) return
    this.start = Math.max(this.start, logStartOffset)
    const from = this.end
    if (highWatermark <= from) return
    this.#epochs.length = highWatermark
    const files = [...log.files.values()]
    const remote = files.every(({ baseOffset }) => baseOffset > from) ? log.remote() : []
    for (const batches of [remote, ...files.map(file => file.batches)]) {
      for (let at = batches.length - 1; at >= 0 && batches[at]!.lastOffset >= from; at--) {
        const batch = batches[at]!
        this.#epochs.fill(batch.leaderEpoch, Math.max(from, batch.baseOffset), batch.lastOffset + 1)
      }
    }
  }

  has({ baseOffset, leaderEpoch }: LoggedBatch): boolean {
    return this.#epochs[baseOffset] === leaderEpoch
  }

  /** The offset of the first committed record that a log lacks, or `end`. Batches below `from` are not compared. */
  heldEnd(log: NodeLog | undefined, from = this.start): number {
    if (log === undefined) return 0
    const diverging = log.history().find(({ baseOffset, leaderEpoch }) => {
      return baseOffset >= from && (this.#epochs[baseOffset] ?? leaderEpoch) !== leaderEpoch
    })
    return Math.min(diverging?.baseOffset ?? log.end, this.end)
  }

  /** The partition goes on without the records from `offset` on, under the leader of this epoch. */
  giveUp(offset: number, leaderEpoch: number): void {
    this.#epochs.length = Math.min(offset, this.end)
    this.start = Math.min(this.start, offset)
    this.destroyedFrom = Infinity
    this.#firstLeaderEpoch = leaderEpoch
  }
}
