/** Reads the requests of the consumer, and finds the commits among them. */

import { entryOf } from '../../base/lists.js'
import { LATEST } from '../../kafka-client/leader-requests.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { now } from '../../runtime/node/real-time.js'
import type { ServerConnection } from '../../server/connection.js'
import { type ApiBody, type ClientRequest, readRequestBody } from '../../services/trace/client-request.js'
import type { CheckPlan } from './check-plan.js'
import type { CheckTarget } from './check-target.js'

/** The offsets [from, to) of a partition that a commit marks as consumed. */
export interface CommittedRange {
  readonly partition: number
  readonly from: number
  readonly to: number
  /** Describes the commit for a report, such as 'OffsetCommit of offset 21'. */
  readonly text: string
}

export interface TopicRange extends CommittedRange {
  readonly topic: string
}

/** The facts about a client request that the check needs. */
export interface SeenRequest {
  readonly isFetch: boolean
  readonly isProduce: boolean
  /** True if a member asks to join the checked group. */
  readonly isJoin: boolean
  /**
   * The offsets that the request commits for the checked topic and group. Empty if the request is not such a commit.
   */
  readonly ranges: readonly CommittedRange[]
  /** Those offsets, and the ones that any group commits for the dead letter topics and the output topic. */
  readonly allRanges: readonly TopicRange[]
  /** The partitions that the consumer fetches for the first time since it started, each with its fetch offset. */
  readonly starts: readonly (readonly [partition: number, offset: number])[]
}

const ACKNOWLEDGEMENTS: Readonly<Record<number, string>> = { 1: 'accepted', 3: 'rejected' }
const NAMES_MAX = 100

export class ClientWatch {
  /** The names by which the client library can be recognized: client ids, software names and assignors. */
  readonly signs = new Set<string>()
  /** The groups and topics that clients have used. Error messages list them, in case the user gave a wrong name. */
  readonly groups = new Set<string>()
  readonly topics = new Set<string>()
  readonly fetched = new Set<number>()
  /** The dead letter topics that the consumer has fetched, except those whose records the user has declared final. */
  readonly followedTopics = new Set<string>()
  /** The topics of the check for which the consumer has committed offsets. */
  readonly committedTopics = new Set<string>()
  /**
   * The followed topics in which the consumer starts at the end, or may do so. Such a topic is empty at first, so the
   * offset of the first fetch does not tell. But the consumer has looked that offset up, as the start or as the end.
   */
  readonly resets = new Map<string, 'end' | 'unknown'>()
  /** True once the consumer has written to the checked topic itself. */
  writesBack = false
  /** For each group id, the connections that have sent a request with that id. */
  readonly connections = new Map<string, Set<ServerConnection>>()
  /** The connections on which records were written. */
  readonly writers = new Set<ServerConnection>()
  /** The latest connection of each transactional id. */
  readonly producers = new Map<string, ServerConnection>()
  hasMembers = false
  isShareGroup = false
  /** Set if a write did not wait for all in-sync replicas. */
  weakAcks: 0 | 1 | null = null
  /** When a member left the group, or Infinity if a member has been heard from since. */
  leftAt = Infinity
  fetchedAt = 0
  readonly #group: string
  readonly #topic: string
  readonly #mayFollow: readonly string[]
  /** The ListOffsets queries for the check's topics, as `TOPIC start` and `TOPIC end`. */
  readonly #lookups = new Set<string>()
  /** The names of the check's topics, by their names and by their ids. */
  readonly #names: ReadonlyMap<string, string>
  /**
   * The offsets in each open transaction, by transactional id. They count as committed when the transaction commits.
   */
  readonly #pending = new Map<string, TopicRange[]>()

  constructor({ group, topic, output = topic, deadLetters = [], allow }: CheckPlan, { inside }: CheckTarget) {
    this.#group = group
    this.#topic = topic
    this.#mayFollow = deadLetters.filter(name => !allow.includes(`reads-back:${name}`))
    const names = [topic, output, ...deadLetters]
    this.#names = new Map(names.flatMap(name => [name, inside.topic(name)!.id].map(key => [key, name] as const)))
  }

  read(request: ClientRequest, frame: Buffer, connection: ServerConnection): SeenRequest {
    const api = request.api.name
    const body = readRequestBody(request, frame) ?? {}
    const assignors = api === 'JoinGroup' ? (body.protocols ?? []).map(({ name }: ApiBody) => name) : []
    for (const sign of [request.clientId, body.clientSoftwareName, ...assignors]) remember(this.signs, sign)
    remember(this.groups, body.groupId)
    const isOwn = body.groupId === this.#group
    if (body.groupId) entryOf(this.connections, body.groupId, () => new Set()).add(connection)
    if (body.transactionalId) this.producers.set(body.transactionalId, connection)
    this.hasMembers ||= isOwn && /^JoinGroup|GroupHeartbeat$/.test(api)
    this.isShareGroup ||= isOwn && api.startsWith('Share')
    if (isOwn) this.leftAt = api === 'LeaveGroup' || body.memberEpoch < 0 ? now() : Infinity
    if (api === 'Produce') this.writers.add(connection)
    this.writesBack ||= api === 'Produce' && this.#partitionsOf(body).some(({ topic }) => topic === this.#topic)
    if (api === 'Produce' && (body.acks === 0 || body.acks === 1)) this.weakAcks = body.acks
    for (const { topic, timestamp } of api === 'ListOffsets' ? this.#partitionsOf(body) : []) {
      this.#lookups.add(`${topic} ${Number(timestamp) === LATEST ? 'end' : 'start'}`)
    }

    const isFetch = api === 'Fetch' || api === 'ShareFetch'
    if (isFetch) this.fetchedAt = now()
    const starts: [number, number][] = []
    for (const topic of api === 'Fetch' ? (body.topics ?? []) : []) remember(this.topics, topic.topic)
    for (const { topic, partition, partitionIndex, fetchOffset = 0 } of isFetch ? this.#partitionsOf(body) : []) {
      if (this.#mayFollow.includes(topic) && !this.followedTopics.has(topic)) this.#follow(topic, fetchOffset)
      if (topic !== this.#topic) continue
      if (!this.fetched.has(partition ?? partitionIndex)) starts.push([partition ?? partitionIndex, fetchOffset])
      this.fetched.add(partition ?? partitionIndex)
    }
    const isJoin = isOwn && (api === 'JoinGroup' || body.memberEpoch === 0)
    const allRanges = this.#rangesOf(api, body, isOwn)
    for (const { topic } of allRanges) this.committedTopics.add(topic)
    const ranges = allRanges.filter(({ topic }) => topic === this.#topic)
    return { isFetch, isJoin, isProduce: api === 'Produce', starts, ranges, allRanges }
  }

  #follow(topic: string, fetchOffset: number): void {
    this.followedTopics.add(topic)
    // A later offset may be a committed one. If the consumer has skipped a retry instead, the ledger misses its result.
    if (fetchOffset > 0 || !this.#lookups.has(`${topic} end`)) return
    this.resets.set(topic, this.#lookups.has(`${topic} start`) ? 'unknown' : 'end')
  }

  #rangesOf(api: string, body: ApiBody, isOwn: boolean): TopicRange[] {
    const { transactionalId } = body
    const pending = this.#pending.get(transactionalId) ?? []
    if (api === 'EndTxn' || api === 'InitProducerId') {
      this.#pending.delete(transactionalId)
      return body.committed ? pending : []
    }
    const partitions = () => this.#partitionsOf(body).filter(({ topic }) => isOwn || topic !== this.#topic)
    if (api === 'ShareFetch' || api === 'ShareAcknowledge') return partitions().flatMap(acknowledged)
    if (api !== 'OffsetCommit' && api !== 'TxnOffsetCommit') return []

    const ranges = partitions().map(({ topic, partitionIndex, committedOffset }) => ({
      topic,
      partition: partitionIndex,
      from: 0,
      to: Number(committedOffset),
      text: `${api} of offset ${committedOffset}`,
    }))
    if (api === 'OffsetCommit') return ranges
    const kept = pending.filter(old => !ranges.some(one => nameOf(one) === nameOf(old)))
    this.#pending.set(transactionalId, [...kept, ...ranges])
    return []
  }

  /** Lists the partitions of the check's topics in a request, each with the field `topic`. */
  #partitionsOf(body: ApiBody): ApiBody[] {
    return (body.topics ?? body.topicData ?? []).flatMap((each: ApiBody) => {
      const topic = this.#names.get(each.name || each.topic || each.topicId)
      return topic === undefined
        ? []
        : (each.partitions ?? each.partitionData).map((one: ApiBody) => ({ ...one, topic }))
    })
  }
}

/**
 * Lists the offsets that a share consumer accepts or rejects, which the check treats as committed. Released records are
 * left out, because they are delivered again.
 */
function acknowledged({ topic, partitionIndex: partition, acknowledgementBatches }: ApiBody): TopicRange[] {
  return acknowledgementBatches.flatMap(({ firstOffset, lastOffset, acknowledgeTypes: types }: ApiBody) =>
    types.flatMap((type: number, index: number) => {
      const from = firstOffset + index
      const to = types.length === 1 ? lastOffset + 1 : from + 1
      const offsets = to === from + 1 ? `offset ${from}` : `offsets ${from} to ${to - 1}`
      const text = `the acknowledgement of ${offsets} as ${ACKNOWLEDGEMENTS[type]}`
      return type in ACKNOWLEDGEMENTS ? [{ topic, partition, from, to, text }] : []
    }),
  )
}

function remember(names: Set<string>, name: unknown): void {
  if (typeof name === 'string' && name !== '' && names.size < NAMES_MAX) names.add(name)
}
