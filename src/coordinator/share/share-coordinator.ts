import { ApiError, ErrorCode } from '#protocol/errors.js'
import { partitionOf } from '../../base/java-order.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { codeOf, coordinatorError } from '../coordinator-error.js'
import type { ShardKind, ShardState } from '../shard.js'
import type { ShardLog } from '../shard-log.js'
import { ShardRuntime } from '../shard-runtime.js'
import type { StateBudget } from '../state-budget.js'
import { decodeShareRecord, type ShareRecord } from './records.js'
import { type ShareCommand, ShareMachine, type ShareMachineConfig, type ShareShardResponse } from './share-machine.js'
import { coordinatorKeyOf, failure, type StateOperation, type StateOutcome } from './share-state.js'

/** The most operations that may wait in one shard. */
const TICKETS_MAX = 100_000

const ACTIONS: Readonly<Record<StateOperation['type'], string>> = {
  initialize: 'initialize share group state',
  read: 'read share group state',
  write: 'write share group state',
  delete: 'delete share group state',
  summary: 'read share group state summary',
}

type Kind = ShardKind<ShareCommand, ShareShardResponse, ShareRecord>

export interface ShareCoordinatorParts
  extends ShareMachineConfig,
    Pick<Kind, 'topic' | 'commitTimeoutMs' | 'loadBytesMax' | 'compression'> {
  readonly partitionCount: () => number
  readonly pruneIntervalMs: Millis
  /** Deletes the records before `offset` in a partition of `__share_group_state`. The offset must be committed. */
  readonly prune: (partition: number, offset: number) => Promise<void>
  readonly budget: StateBudget
  readonly clock: Clock
  readonly logger: Logger
}

/** Stores the state of share partitions in the partitions of `__share_group_state` that this broker leads. */
export class ShareCoordinator {
  readonly #parts: ShareCoordinatorParts
  readonly #shards: ShardRuntime<ShareCommand, ShareShardResponse, ShareRecord>
  #pruneTimer: Timer | null = null
  #isClosed = false

  constructor(parts: ShareCoordinatorParts) {
    this.#parts = parts
    const kind: Kind = {
      ...parts,
      createMachine: (_partition, log) => new ShareMachine(parts, log, parts.budget.open()),
      decode: decodeShareRecord,
      baseSequence: 0,
      ticketsMax: TICKETS_MAX,
    }
    this.#shards = new ShardRuntime(kind, parts.clock, parts.logger)
  }

  /** Runs an operation in the shard of its key. Resolves when the operation is committed or has failed. */
  run(operation: StateOperation): Promise<StateOutcome> {
    const partition = partitionOf(coordinatorKeyOf(operation.key), this.#parts.partitionCount())
    return (this.#shards.submit(partition, operation) as Promise<StateOutcome>).catch((error: Error) => {
      const code = coordinatorError(codeOf(error))
      const reason = code === ErrorCode.NOT_COORDINATOR ? 'This is not the correct coordinator.' : error.message
      return failure(code, `Unable to ${ACTIONS[operation.type]}: ${reason}`)
    })
  }

  lead(partition: number, log: ShardLog): void {
    if (this.#isClosed) return
    this.#shards.lead(partition, log)
    if (this.#pruneTimer === null) this.#pruneLater()
  }

  resign(partition: number): void {
    this.#shards.resign(partition)
  }

  states(): ReadonlyMap<number, ShardState> {
    return this.#shards.states()
  }

  topicsDeleted(topicIds: ReadonlySet<string>): void {
    for (const partition of this.states().keys()) {
      // Ignore a failure: the periodic check for old snapshots also removes the state of deleted topics.
      this.#shards.submitWhenLoaded(partition, { type: 'topics-deleted', topicIds }).catch(codeOf)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#pruneTimer?.cancel()
    this.#shards.close()
  }

  #pruneLater(): void {
    const { clock, pruneIntervalMs } = this.#parts
    this.#pruneTimer = clock.at(clock.now() + pruneIntervalMs, async () => {
      for (const partition of this.states().keys()) await this.#prune(partition)
      this.#pruneTimer = null
      if (this.states().size > 0) this.#pruneLater()
    })
  }

  async #prune(partition: number): Promise<void> {
    const { prune, logger, topic } = this.#parts
    try {
      await prune(partition, (await this.#shards.submit(partition, { type: 'needed-offset' })) as number)
    } catch (error) {
      // An ApiError means that the shard has moved, is loading, or cannot commit.
      if (error instanceof ApiError || this.#isClosed) return
      logger.warn({ topic, partition, err: error }, 'cannot prune the partition; retrying at the next interval')
    }
  }
}
