import { ApiError, ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../base/lists.js'
import type { Clock, Logger } from '../runtime/ports.js'
import { Shard, type ShardKind, type ShardState } from './shard.js'
import type { ShardLog } from './shard-log.js'
import type { ShardMachine, ShardRecord, TransactionMarker } from './shard-machine.js'

/** The most partitions of a log directory that are loaded at the same time. Each load needs a read buffer. */
const LOADS_AT_ONCE_MAX = 2

interface Loads {
  readonly waiting: (() => Promise<void>)[]
  running: number
}

/** Runs a coordinator's shards, one per partition that this broker leads. `lead` starts one, `resign` stops it. */
export class ShardRuntime<Command, Response, Rec extends ShardRecord> {
  readonly #kind: ShardKind<Command, Response, Rec>
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #shards = new Map<number, Shard<Command, Response, Rec>>()
  /** The queues of partitions to load, by log directory. */
  readonly #loads = new Map<string | undefined, Loads>()

  constructor(kind: ShardKind<Command, Response, Rec>, clock: Clock, logger: Logger) {
    this.#kind = kind
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Starts a shard after this broker has become the leader of its partition. The shard replays the log and then accepts
   * commands. Has no effect if the log is loaded already, or being loaded.
   */
  lead(partition: number, log: ShardLog): void {
    const shard = this.#shards.get(partition)
    if (shard !== undefined && shard.log === log && shard.state !== 'failed') return
    shard?.close()
    const queueLoad = (load: () => Promise<void>) => this.#queueLoad(log.directory, load)
    const ports = { clock: this.#clock, logger: this.#logger, queueLoad }
    this.#shards.set(partition, new Shard(partition, log, this.#kind, ports))
  }

  /** Closes the shard of a partition that this broker no longer leads. Waiting commands fail with NOT_COORDINATOR. */
  resign(partition: number): void {
    this.#shards.get(partition)?.close()
    this.#shards.delete(partition)
  }

  /** Submits a command to the shard of a partition. Rejects with ApiError: NOT_COORDINATOR if it is not led here. */
  submit(partition: number, command: Command): Promise<Response> {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return Promise.reject(new ApiError(ErrorCode.NOT_COORDINATOR))
    return shard.submit(command)
  }

  /** Like `submit`, but waits until the shard is loaded. */
  submitWhenLoaded(partition: number, command: Command): Promise<Response> {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return Promise.reject(new ApiError(ErrorCode.NOT_COORDINATOR))
    return shard.submitWhenLoaded(command)
  }

  /** Writes a transaction marker to a partition. Resolves when it is committed, or rejects with ApiError. */
  writeMarker(partition: number, marker: TransactionMarker): Promise<void> {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return Promise.reject(new ApiError(ErrorCode.NOT_COORDINATOR))
    return shard.writeMarker(marker)
  }

  states(): ReadonlyMap<number, ShardState> {
    return new Map([...this.#shards].map(([partition, shard]) => [partition, shard.state]))
  }

  /** The machine of a loaded partition, or null. Callers must not change it. */
  machineOf(partition: number): ShardMachine<Command, Response, Rec> | null {
    return this.#shards.get(partition)?.machine ?? null
  }

  /** Resigns from all partitions. */
  close(): void {
    for (const partition of [...this.#shards.keys()]) this.resign(partition)
  }

  #queueLoad(directory: string | undefined, load: () => Promise<void>): void {
    const loads = entryOf(this.#loads, directory, (): Loads => ({ waiting: [], running: 0 }))
    loads.waiting.push(load)
    // Loads never reject: the shard logs its errors.
    if (loads.running < LOADS_AT_ONCE_MAX) void this.#runLoads(loads)
  }

  async #runLoads(loads: Loads): Promise<void> {
    loads.running++
    while (loads.waiting.length > 0) await loads.waiting.shift()!()
    loads.running--
  }
}
