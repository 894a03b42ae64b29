import { ErrorCode } from '#protocol/errors.js'
import type { ShareAcknowledgeResponse } from '#protocol/messages/share-acknowledge.js'
import type { ShareFetchResponse } from '#protocol/messages/share-fetch.js'
import type { StateResult } from '../coordinator/share/share-state.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { AcquiredRange } from './partition/acquire.js'

const NO_RECORDS = new Uint8Array(0)
/** The `currentLeader` of a partition without a leader hint. Kafka sends zeros here. */
const NO_LEADER = { leaderId: 0, leaderEpoch: 0 }

/** The result of one partition, with the fields of both ShareFetch and ShareAcknowledge. */
export interface PartitionResult {
  readonly partitionIndex: number
  errorCode: number
  errorMessage: string | null
  acknowledgeErrorCode: number
  acknowledgeErrorMessage: string | null
  currentLeader: { readonly leaderId: number; readonly leaderEpoch: number }
  records: Uint8Array
  acquiredRecords: readonly AcquiredRange[]
}

/** Builds a ShareFetch or ShareAcknowledge response. */
export class ShareResponseBuilder {
  readonly #replicas: Pick<ReplicaManager, 'topics' | 'leaderHint'>
  readonly #listenerName: string
  readonly #topics = new Map<string, Map<number, PartitionResult>>()
  readonly #endpoints: { nodeId: number; host: string; port: number; rack: string | null }[] = []

  constructor(replicas: Pick<ReplicaManager, 'topics' | 'leaderHint'>, listenerName: string) {
    this.#replicas = replicas
    this.#listenerName = listenerName
  }

  /** Finds or adds a partition. */
  of(topicId: string, partitionIndex: number): PartitionResult {
    const partitions = this.#topics.get(topicId) ?? new Map<number, PartitionResult>()
    const known = partitions.get(partitionIndex)
    if (known !== undefined) return known
    const result: PartitionResult = {
      partitionIndex,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      acknowledgeErrorCode: ErrorCode.NONE,
      acknowledgeErrorMessage: null,
      currentLeader: NO_LEADER,
      records: NO_RECORDS,
      acquiredRecords: [],
    }
    this.#topics.set(topicId, partitions.set(partitionIndex, result))
    return result
  }

  /** Sets the error of a partition, and names its leader if the client needs that (KIP-951). */
  set(topicId: string, index: number, { errorCode, errorMessage }: StateResult): PartitionResult {
    const result = this.of(topicId, index)
    result.errorCode = errorCode
    result.errorMessage = errorMessage
    if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return result
    const topic = this.#replicas.topics.byId(topicId)
    const hint = topic === undefined ? null : this.#replicas.leaderHint(topic, index, this.#listenerName)
    result.currentLeader = hint ?? { leaderId: -1, leaderEpoch: -1 }
    if (hint?.endpoint != null && !this.#endpoints.some(({ nodeId }) => nodeId === hint.leaderId)) {
      this.#endpoints.push({ nodeId: hint.leaderId, ...hint.endpoint })
    }
    return result
  }

  message(errorCode: ErrorCode, lockMs: number, throttleTimeMs: number): ShareFetchResponse & ShareAcknowledgeResponse {
    const responses: { topicId: string; partitions: PartitionResult[] }[] = []
    for (const [topicId, partitions] of this.#topics) responses.push({ topicId, partitions: [...partitions.values()] })
    const nodeEndpoints = this.#endpoints
    return { throttleTimeMs, errorCode, errorMessage: null, acquisitionLockTimeoutMs: lockMs, responses, nodeEndpoints }
  }
}
