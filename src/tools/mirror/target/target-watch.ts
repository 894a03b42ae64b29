import { ErrorCode } from '#protocol/errors.js'
import { refusal } from '../../../kafka-client/failure.js'
import type { Copy, MirrorTarget } from './mirror-target.js'

/** Notices if a copy is deleted, or loses records in an election, while the mirror has nothing to write to it. */
export class TargetWatch {
  readonly #target: MirrorTarget
  readonly #leaderEpochs = new WeakMap<Copy, number>()
  /** The copies that the last listing has lacked. One listing proves nothing, because its broker may be behind. */
  #unlisted = new Set<Copy>()

  constructor(target: MirrorTarget) {
    this.#target = target
  }

  /** Rejects if the mirror must read the target again. */
  async check(): Promise<void> {
    const copies = [...this.#target.copies.values()]
    const listed = new Map<string, ReadonlyMap<number, number>>()
    for (const { topicId, partitions } of (await this.#target.client.metadata(null)).topics) {
      listed.set(topicId, new Map(partitions.map(one => [one.partitionIndex, one.leaderEpoch])))
    }
    const epochOf = ({ topicId, partition }: Copy) => listed.get(topicId)?.get(partition)
    const unlisted = copies.filter(copy => epochOf(copy) === undefined)
    const deleted = unlisted.find(copy => this.#unlisted.has(copy))
    if (deleted !== undefined) throw refusal({ errorCode: ErrorCode.UNKNOWN_TOPIC_ID }, `topic '${deleted.topic}'`)
    this.#unlisted = new Set(unlisted)
    const moved = copies.filter(copy => !this.#unlisted.has(copy) && epochOf(copy) !== this.#leaderEpochs.get(copy))
    for (const [at, { startOffset }] of (await this.#target.confirm(moved)).entries()) {
      moved[at]!.startOffset = startOffset
      this.#leaderEpochs.set(moved[at]!, epochOf(moved[at]!)!)
    }
  }
}
