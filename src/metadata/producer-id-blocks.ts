import { ApiError, ErrorCode } from '#protocol/errors.js'
import { OWN_PRODUCER_ID_MIN } from './producer-id-range.js'

export interface ProducerIdBlock {
  readonly producerIdStart: number
  readonly producerIdLen: number
}

/** The next block is requested when this fraction of the current block is used. */
const PREFETCH_FRACTION = 0.9

/** Hands out unique producer ids from the blocks that the controller allocates. */
export class ProducerIdBlocks {
  readonly #allocate: () => Promise<ProducerIdBlock>
  readonly #onFailure: (error: unknown) => void
  readonly #clusterNextId: () => number
  #next = 0
  #end = 0
  /** When the ids handed out reach this threshold, the next block is prefetched. */
  #prefetch = 0
  #nextBlock: ProducerIdBlock | null = null
  #underway: Promise<boolean> | null = null

  /**
   * `allocate` requests a block (AllocateProducerIds). If it rejects, `onFailure` is called. `clusterNextId` returns
   * the start of the next block according to the metadata.
   */
  constructor(
    allocate: () => Promise<ProducerIdBlock>,
    onFailure: (error: unknown) => void,
    clusterNextId: () => number,
  ) {
    this.#clusterNextId = clusterNextId
    this.#allocate = allocate
    this.#onFailure = onFailure
  }

  /**
   * Returns a new producer id. Rejects with COORDINATOR_LOAD_IN_PROGRESS, which clients retry, if the controller does
   * not respond.
   */
  async next(): Promise<number> {
    // Loop, because other callers may use up the new block while this call waits for it.
    while (this.#next === this.#end || this.#isBeforeJump) {
      if (this.#nextBlock !== null) {
        this.#use(this.#nextBlock)
        continue
      }
      if (!(await this.#fetch())) throw new ApiError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    }
    const id = this.#next++
    // Prefetch the next block. If the request fails, the next call retries it.
    if (id >= this.#prefetch && this.#nextBlock === null) void this.#fetch()
    return id
  }

  /** Whether the current block was allocated before the cluster jumped to its own range of producer ids. */
  get #isBeforeJump(): boolean {
    return this.#next < OWN_PRODUCER_ID_MIN && this.#clusterNextId() >= OWN_PRODUCER_ID_MIN
  }

  #use({ producerIdStart, producerIdLen }: ProducerIdBlock): void {
    this.#nextBlock = null
    this.#next = producerIdStart
    this.#end = producerIdStart + producerIdLen
    this.#prefetch = producerIdStart + Math.floor(producerIdLen * PREFETCH_FRACTION)
  }

  /** Requests a block. Resolves with whether it succeeded. */
  #fetch(): Promise<boolean> {
    this.#underway ??= this.#allocate()
      .then(block => {
        if (block.producerIdLen <= 0) throw new Error('the controller allocated an empty block of producer ids')
        this.#nextBlock = block
        return true
      })
      .catch((error: unknown) => {
        this.#onFailure(error)
        return false
      })
      .finally(() => {
        this.#underway = null
      })
    return this.#underway
  }
}
