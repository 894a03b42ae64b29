/**
 * The start option `transientErrors`. Kafka tells a client to retry while it creates a topic, loads a coordinator or
 * ends a transaction. Ottla finishes that work before it responds, so a program that does not retry would pass its
 * tests. This file injects each of those errors once, by the order of requests and never by time.
 */
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { OFFSETS_TOPIC, TRANSACTION_TOPIC } from '../../../controller/internal-topics.js'
import type { TopicsImage } from '../../../metadata/image.js'
import { errorResponse } from '../../../request/error-response.js'
import { type ApiBody, type ClientRequest, readRequestBody } from '../../../services/trace/client-request.js'
import type { FaultPlan } from './fault-plan.js'

/** The number of ids that each `RecentIds` holds. A group that was forgotten gets its error again. */
export const RECENT_IDS_MAX = 10_000
/** Longer ids are not stored, and so get no errors. */
const ID_LENGTH_MAX = 500

/** The key types of FindCoordinator. */
const GROUP = 0
const TRANSACTION = 1
const COORDINATOR_TOPICS: Readonly<Record<number, string>> = {
  [GROUP]: OFFSETS_TOPIC,
  [TRANSACTION]: TRANSACTION_TOPIC,
}

class RecentIds {
  readonly #ids = new Set<string>()

  /** Returns whether the id was added by this call. */
  add(id: string): boolean {
    if (id.length > ID_LENGTH_MAX || this.#ids.has(id)) return false
    if (this.#ids.size === RECENT_IDS_MAX) this.#ids.delete(this.#ids.values().next().value!)
    this.#ids.add(id)
    return true
  }

  delete(id: string): boolean {
    return this.#ids.delete(id)
  }
}

class History {
  /** The internal topics for which a client has had COORDINATOR_NOT_AVAILABLE. */
  readonly requestedTopics = new RecentIds()
  /** The groups and transactional ids whose coordinator counts as loaded, as `keyType:id`. */
  readonly loaded = new RecentIds()
  /** The transactional ids with an open transaction. */
  readonly open = new RecentIds()
  /** The transactional ids whose next transaction gets CONCURRENT_TRANSACTIONS. */
  readonly ending = new RecentIds()
}

/** Notes a request in the history. Returns its error, or null if the broker should handle it. */
type Rule = (request: ApiBody, history: History, topics: TopicsImage) => ErrorCode | null

const joinGroup: Rule = ({ groupId, memberEpoch = 0 }, { loaded }) =>
  groupId && memberEpoch === 0 && loaded.add(`${GROUP}:${groupId}`) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : null

function addToTransaction(transactionalId: string, { open, ending }: History): ErrorCode | null {
  if (ending.delete(transactionalId)) return ErrorCode.CONCURRENT_TRANSACTIONS
  open.add(transactionalId)
  return null
}

const RULES: Readonly<Record<string, Rule>> = {
  FindCoordinator: ({ keyType }, { requestedTopics }, topics) => {
    // A healthy Kafka refuses only while it creates the coordinator's topic. Several admin clients rely on that.
    const topic = COORDINATOR_TOPICS[keyType]
    if (topic === undefined || topics.byName(topic) !== undefined) return null
    return requestedTopics.add(topic) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : null
  },
  JoinGroup: joinGroup,
  ConsumerGroupHeartbeat: joinGroup,
  ShareGroupHeartbeat: joinGroup,
  StreamsGroupHeartbeat: joinGroup,
  InitProducerId: ({ transactionalId }, { loaded, ending }) => {
    if (!transactionalId) return null
    // Kafka initializes a producer only after the previous transaction has ended.
    ending.delete(transactionalId)
    return loaded.add(`${TRANSACTION}:${transactionalId}`) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : null
  },
  DescribeTransactions: ({ transactionalIds }, { loaded }) => {
    // A coordinator that has described a transaction is loaded, so a tool that then aborts it need not retry.
    for (const id of transactionalIds) loaded.add(`${TRANSACTION}:${id}`)
    return null
  },
  // With transaction version 2 (KIP-890), a producer sends neither of these requests, and Kafka retries on its behalf.
  AddPartitionsToTxn: (request, history) => addToTransaction(request.v3AndBelowTransactionalId, history),
  AddOffsetsToTxn: (request, history) => addToTransaction(request.transactionalId, history),
  EndTxn: ({ transactionalId }, { open, ending }) => {
    // Only an open transaction can end. Otherwise a producer that aborts after each error would never succeed.
    if (open.delete(transactionalId)) ending.add(transactionalId)
    return null
  },
}

/** The transient errors of a cluster. All of its nodes share one history. */
export class TransientErrors {
  #history = new History()

  /** Returns the plan that fails a request to a coordinator, or null if the request may proceed. */
  planRefusal(request: ClientRequest, frame: Buffer, topics: TopicsImage): FaultPlan | null {
    const { api, version } = request
    const rule = RULES[api.name]
    const body = rule === undefined ? null : readRequestBody(request, frame)
    const code = body === null ? null : rule!(body, this.#history, topics)
    if (code === null) return null
    return { hits: [], effect: 'error', response: errorResponse(api, version, body, code, null) }
  }

  /** Returns the topics that a request may create automatically, or null if there are none. */
  findNewTopics(request: ClientRequest, frame: Buffer, topics: TopicsImage): ReadonlySet<string> | null {
    const body = request.api.name === 'Metadata' ? readRequestBody(request, frame) : null
    if (!body?.allowAutoTopicCreation) return null
    const names: string[] = (body.topics ?? []).flatMap(({ name }: ApiBody) => name ?? [])
    const missing = names.filter(name => topics.byName(name) === undefined)
    return missing.length === 0 ? null : new Set(missing)
  }

  reset(): void {
    this.#history = new History()
  }
}

/**
 * Reports new topics as unknown in a Metadata response, and returns whether it has changed any. The broker has handled
 * the request, so the retry finds the topics, and an error such as a missing ACL stays as it is.
 */
export function hideNewTopics(response: ApiBody, names: ReadonlySet<string>): boolean {
  const created = response.topics.filter(
    ({ name, errorCode }: ApiBody) => errorCode === ErrorCode.NONE && names.has(name),
  )
  for (const topic of created) {
    Object.assign(topic, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, topicId: ZERO_UUID, partitions: [] })
  }
  return created.length > 0
}
