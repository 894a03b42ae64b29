import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ShareFetchRequest } from '#protocol/messages/share-fetch.js'
import type { StateAccount } from '../coordinator/state-budget.js'
import type { HostedTopic } from '../replication/partition/topic-index.js'
import type { Channel } from '../request/raw-handler.js'
import type { SharePartitions } from './share-partitions.js'

export const OPEN_EPOCH = 0
export const CLOSE_EPOCH = -1
const EPOCH_MAX = 2 ** 31 - 1

/** The maximum number of partitions per session. Without it, a client could add any number of unknown ones. */
const PARTITIONS_MAX = 100_000
/** The estimated memory of a session, and of each of its partitions. */
const SESSION_BYTES = 600
const PARTITION_BYTES = 200

export interface ShareSessionPartition {
  readonly topicId: string
  readonly index: number
  /** The topic, or undefined as long as its id is unknown. */
  topic: HostedTopic | undefined
  /** True if the next response must list the partition even without records, because it is new or had an error. */
  mustReport: boolean
}

/** The partitions from which one member fetches on this broker. */
export interface ShareSession {
  readonly groupId: string
  readonly memberId: string
  readonly partitions: Map<string, ShareSessionPartition>
  readonly connection: SessionConnection
  /** The session epoch that the next request must have; CLOSE_EPOCH once the session has ended. */
  epoch: number
  /** The number of fetches in this session so far. It rotates the order in which partitions are read. */
  fetches: number
}

interface SessionConnection {
  readonly sessions: Set<ShareSession>
  /**
   * The group of the connection's latest session. The group's share partitions stay loaded after that session ends,
   * because the client may open another session.
   */
  groupId: string
}

type SessionChannel = Pick<Channel, 'id' | 'onceLeft'>

/** The share sessions of a broker. A session ends with the connection on which it was opened. */
export class ShareSessions {
  readonly #partitions: SharePartitions
  readonly #account: StateAccount
  readonly #sessionsMax: () => number
  readonly #sessions = new Map<string, ShareSession>()
  readonly #connections = new Map<number, SessionConnection>()

  constructor(partitions: SharePartitions, account: StateAccount, sessionsMax: () => number) {
    this.#partitions = partitions
    this.#account = account
    this.#sessionsMax = sessionsMax
  }

  /** Opens a session, replacing the member's old session but keeping its locks. Returns null if a limit is reached. */
  open(groupId: string, memberId: string, channel: SessionChannel): ShareSession | null {
    const key = sessionKeyOf(groupId, memberId)
    const old = this.#sessions.get(key)
    const isFull = this.#sessions.size >= this.#sessionsMax() || !this.#account.hasRoomFor(bytesOf(groupId))
    if (old === undefined && isFull) return null
    this.#partitions.addSession(groupId)
    if (old !== undefined) this.#remove(old)
    const connection = this.#connect(channel, groupId)
    const session: ShareSession = { groupId, memberId, partitions: new Map(), connection, epoch: 1, fetches: 0 }
    this.#account.take(bytesOf(groupId))
    this.#sessions.set(key, session)
    connection.sessions.add(session)
    return session
  }

  #connect(channel: SessionChannel, groupId: string): SessionConnection {
    this.#partitions.retain(groupId)
    const known = this.#connections.get(channel.id)
    if (known !== undefined) {
      this.#partitions.release(known.groupId)
      known.groupId = groupId
      return known
    }
    const connection: SessionConnection = { sessions: new Set(), groupId }
    this.#connections.set(channel.id, connection)
    channel.onceLeft(() => {
      this.#connections.delete(channel.id)
      for (const session of connection.sessions) this.close(session)
      this.#partitions.disconnect(connection.groupId)
    })
    return connection
  }

  /** Finds the session of a request, and checks and increments its epoch. Throws ApiError. */
  advance(groupId: string, memberId: string, epoch: number): ShareSession {
    if (epoch === OPEN_EPOCH) throw new ApiError(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    const session = this.#sessions.get(sessionKeyOf(groupId, memberId))
    if (session === undefined) throw new ApiError(ErrorCode.SHARE_SESSION_NOT_FOUND)
    if (epoch === CLOSE_EPOCH) return session
    if (epoch !== session.epoch) throw new ApiError(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    session.epoch = epoch === EPOCH_MAX ? 1 : epoch + 1
    return session
  }

  /** Adds and removes partitions. If there are too many, closes the session and returns false. */
  update(session: ShareSession, { topics, forgottenTopicsData, shareSessionEpoch }: ShareFetchRequest): boolean {
    const mustReport = shareSessionEpoch !== OPEN_EPOCH
    for (const { topicId, partitions } of topics) {
      for (const { partitionIndex: index } of partitions) {
        const key = topicId + index
        if (session.partitions.has(key)) continue
        if (session.partitions.size === PARTITIONS_MAX || !this.#account.hasRoomFor(PARTITION_BYTES)) {
          this.close(session)
          return false
        }
        this.#account.take(PARTITION_BYTES)
        session.partitions.set(key, { topicId, index, topic: undefined, mustReport })
      }
    }
    if (shareSessionEpoch === OPEN_EPOCH) return true
    for (const { topicId, partitions } of forgottenTopicsData) {
      for (const index of partitions) {
        if (session.partitions.delete(topicId + index)) this.#account.give(PARTITION_BYTES)
      }
    }
    return true
  }

  /**
   * Ends a session, and unlocks the member's records in the session's partitions. As in Kafka, this skips partitions
   * that the client has removed from the session. Their locks remain until they expire or the group is unloaded.
   */
  close(session: ShareSession): void {
    if (session.epoch === CLOSE_EPOCH) return
    for (const { topic, index } of session.partitions.values()) {
      this.#partitions.find(session.groupId, topic?.hosted[index])?.releaseAll(session.memberId)
    }
    this.#remove(session)
  }

  closeOf(groupId: string, memberId: string): void {
    const session = this.#sessions.get(sessionKeyOf(groupId, memberId))
    if (session !== undefined) this.close(session)
  }

  closeAll(): void {
    for (const session of this.#sessions.values()) this.close(session)
  }

  #remove(session: ShareSession): void {
    session.epoch = CLOSE_EPOCH
    session.connection.sessions.delete(session)
    this.#sessions.delete(sessionKeyOf(session.groupId, session.memberId))
    this.#account.give(bytesOf(session.groupId) + session.partitions.size * PARTITION_BYTES)
    this.#partitions.removeSession(session.groupId)
  }
}

function sessionKeyOf(groupId: string, memberId: string): string {
  return `${memberId.length}:${memberId}${groupId}`
}

function bytesOf(groupId: string): number {
  return SESSION_BYTES + 4 * groupId.length
}
