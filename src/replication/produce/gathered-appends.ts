import { ErrorCode } from '#protocol/errors.js'
import { emptyList } from '../../base/lists.js'
import type { Channel } from '../../request/raw-handler.js'
import type { Partition } from '../partition/partition.js'
import { changeToError } from './produce-response.js'

/**
 * Tracks the batches staged in this event loop turn. Their responses are encoded in advance, assuming success.
 * At the end of the turn each log writes its batches with one system call, and then the responses are sent. If a write
 * fails, the error code is patched into its responses first.
 */
export class GatheredAppends {
  readonly #onError: (partition: Partition, error: unknown) => void
  readonly #partitions: Partition[] = []

  /** The number of responses in the parallel arrays below. With acks=0, the entry in `#targets` is null. */
  #count = 0
  readonly #owners: Partition[] = []
  readonly #ends: number[] = []
  readonly #targets: (Buffer | null)[] = []
  readonly #errorsAt: number[] = []
  readonly #versions: number[] = []
  readonly #channels: Channel[] = []

  constructor(onError: (partition: Partition, error: unknown) => void) {
    this.#onError = onError
  }

  get isEmpty(): boolean {
    return this.#partitions.length === 0
  }

  /** Schedules the partition's gathered batches for the write at the end of the turn. */
  mark(partition: Partition): void {
    partition.appender.isGathered = true
    this.#partitions.push(partition)
  }

  /** Tracks a response that acknowledges records before `endOffset`, so it can be corrected if the write fails. */
  note(
    partition: Partition,
    endOffset: number,
    target: Buffer | null,
    errorAt: number,
    version: number,
    channel: Channel,
  ): void {
    const i = this.#count++
    this.#owners[i] = partition
    this.#ends[i] = endOffset
    this.#targets[i] = target
    this.#errorsAt[i] = errorAt
    this.#versions[i] = version
    this.#channels[i] = channel
  }

  write(): void {
    const partitions = this.#partitions
    if (partitions.length === 0) return
    let failed = false
    for (let i = 0; i < partitions.length; i++) {
      const partition = partitions[i]!
      partition.appender.isGathered = false
      try {
        partition.appender.write()
      } catch (error) {
        failed = true
        this.#onError(partition, error)
      }
      // Check the log itself too, because it may have failed in an earlier write during this event loop turn.
      failed ||= partition.log.failure !== null
    }
    emptyList(partitions)
    if (failed) this.#correctResponses()
    this.#forget()
  }

  #correctResponses(): void {
    for (let i = 0; i < this.#count; i++) {
      const partition = this.#owners[i]!
      if (this.#ends[i]! <= partition.log.logEndOffset) continue
      const target = this.#targets[i]!
      if (target !== null) changeToError(target, this.#errorsAt[i]!, this.#versions[i]!, ErrorCode.KAFKA_STORAGE_ERROR)
      else this.#channels[i]!.refuse(`records of ${partition.name}, sent with acks=0, could not be written`)
    }
  }

  /** Resets the list of responses. The arrays are reused, unless they have grown very large. */
  #forget(): void {
    if (this.#count > KEPT_MAX) {
      this.#owners.length = 0
      this.#targets.length = 0
      this.#channels.length = 0
    }
    this.#count = 0
  }
}

/** Arrays that have grown beyond this length are emptied at the end of the turn, to free their memory. */
const KEPT_MAX = 4096
