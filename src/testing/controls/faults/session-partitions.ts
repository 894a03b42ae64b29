import {
  type ApiBody,
  type ClientRequest,
  readRequestBody,
  readSessionEpoch,
  SESSIONLESS,
} from '../../../services/trace/client-request.js'

/** The most partitions tracked for one session. It equals a broker's limit for all of its fetch sessions. */
const PARTITIONS_MAX = 500_000

/** Tracks all partitions of a connection's fetch session, since incremental fetches list only changes (KIP-227). */
export class SessionPartitions {
  /** The partition entries that the client last sent, by topic name or id and then by partition index. */
  readonly #topics = new Map<string, { topic: string; topicId: string; partitions: Map<number, ApiBody> }>()
  #count = 0
  /** The next expected fetch session epoch. Null for an unknown session, such as one from another connection. */
  #nextEpoch: number | null = null

  onFetch(request: ClientRequest, frame: Buffer): void {
    const epoch = readSessionEpoch(request, frame)
    const isNext = epoch === this.#nextEpoch && this.#count <= PARTITIONS_MAX
    if (!isNext) {
      this.#topics.clear()
      this.#count = 0
    }
    const body = isNext || epoch === 0 ? readRequestBody(request, frame) : null
    this.#nextEpoch = body === null ? null : epoch + 1
    for (const topic of body?.topics ?? []) {
      this.#change(topic, (partitions, element: ApiBody) => partitions.set(element.partition, element))
    }
    for (const topic of body?.forgottenTopicsData ?? []) {
      this.#change(topic, (partitions, index: number) => partitions.delete(index))
    }
  }

  /**
   * Converts the latest Fetch request to a full, sessionless one, which also closes the broker's fetch session. Returns
   * null if the session's partitions are unknown.
   */
  withoutSession(body: ApiBody): ApiBody | null {
    if (body.sessionEpoch === SESSIONLESS) return body
    if (this.#nextEpoch === null) return null
    const topics = [...this.#topics.values()].map(topic => ({ ...topic, partitions: [...topic.partitions.values()] }))
    return { ...body, sessionEpoch: SESSIONLESS, topics, forgottenTopicsData: [] }
  }

  #change<T>({ topic, topicId, partitions: named }: ApiBody, apply: (all: Map<number, ApiBody>, one: T) => void): void {
    const key = topic || topicId
    const partitions = this.#topics.get(key)?.partitions ?? new Map<number, ApiBody>()
    this.#count -= partitions.size
    for (const one of named) apply(partitions, one)
    this.#count += partitions.size
    if (partitions.size === 0) this.#topics.delete(key)
    else this.#topics.set(key, { topic, topicId, partitions })
  }
}
