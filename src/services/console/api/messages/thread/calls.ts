/** The functions that the main thread and the worker thread call on each other. `task` identifies a running task. */

import type { Method } from '../../../../../base/http.js'
import type { Topic } from '../../../../../kafka-client/partitions.js'
import type { PartitionWithLeader } from '../../../../../kafka-client/transport.js'
import type { RegistryResponse } from '../../../../../serde/registry/registry-calls.js'
import type { TaskName } from '../tasks.js'
import type { ExportPiece } from '../types.js'

export interface TaskSettings {
  readonly timeoutMs: number
  readonly hasRegistry: boolean
}

export type ThreadCalls = {
  /** Does nothing. The reply tells the main thread that the worker has started. */
  ping(): void
  run(task: number, name: TaskName, input: unknown, settings: TaskSettings): Promise<unknown>
  abort(task: number): void
}

/** The calls from the worker to the main thread, which owns the users' Kafka and registry connections. */
export type LoopCalls = {
  topics(task: number, names: readonly string[] | null): Promise<Topic[]>
  toAny(task: number, apiKey: number, request: unknown): Promise<unknown>
  toLeader(task: number, partitions: readonly PartitionWithLeader[], apiKey: number, request: unknown): Promise<unknown>
  registry(task: number, method: Method, path: string, body: unknown): Promise<RegistryResponse>
  emit(task: number, piece: ExportPiece): Promise<void>
}
