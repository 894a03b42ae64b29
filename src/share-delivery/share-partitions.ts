import { ErrorCode } from '#protocol/errors.js'
import type { Partition } from '../replication/partition/partition.js'
import { absenceCode, type HostedTopic } from '../replication/partition/topic-index.js'
import { SHARE_PARTITION_BYTES, SharePartition, type SharePartitionHost } from './partition/share-partition.js'

interface Group {
  readonly shares: Map<Partition, SharePartition>
  users: number
  /** The number of open share sessions. `users` also counts each connection whose latest session was in this group. */
  sessions: number
}

/**
 * The share partitions that are loaded on this broker. A group's share partitions are dropped when its last member has
 * gone, because the offsets of an empty group may be changed or deleted.
 */
export class SharePartitions {
  readonly #host: SharePartitionHost
  readonly #groups = new Map<string, Group>()

  constructor(host: Omit<SharePartitionHost, 'onClosed'>) {
    this.#host = { ...host, onClosed: share => this.#remove(share) }
  }

  /** Keeps the share partitions of a group until `release` is called. */
  retain(groupId: string): void {
    const group: Group = this.#groups.get(groupId) ?? { shares: new Map(), users: 0, sessions: 0 }
    this.#groups.set(groupId, group)
    group.users++
  }

  release(groupId: string): void {
    const group = this.#groups.get(groupId)!
    if (--group.users > 0) return
    if (group.shares.size === 0) this.#groups.delete(groupId)
    for (const share of group.shares.values()) share.setUsed(false)
  }

  /**
   * Drops a closed connection's reference to a group. As in Kafka, the group's share partitions are unloaded if it has
   * no session left, even if former members are still connected.
   */
  disconnect(groupId: string): void {
    const group = this.#groups.get(groupId)!
    if (group.sessions === 0) for (const share of group.shares.values()) share.setUsed(false)
    this.release(groupId)
  }

  /** Keeps a group loaded for a new session. If it had no session, checks whether its offsets were reset meanwhile. */
  addSession(groupId: string): void {
    this.retain(groupId)
    const group = this.#groups.get(groupId)!
    if (group.sessions++ > 0) return
    for (const share of group.shares.values()) {
      share.setUsed(true)
      void share.verify()
    }
  }

  removeSession(groupId: string): void {
    this.#groups.get(groupId)!.sessions--
    this.release(groupId)
  }

  find(groupId: string, partition: Partition | undefined): SharePartition | undefined {
    const share = partition && this.#groups.get(groupId)?.shares.get(partition)
    if (share === undefined || share.isOpen) return share
    share.onMoved()
    return undefined
  }

  /** Finds a share partition of a retained group, or begins to load it. */
  open(groupId: string, topic: HostedTopic, index: number): SharePartition | ErrorCode {
    const partition = topic.hosted[index]
    if (partition === undefined) return absenceCode(topic, index)
    if (partition.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR
    if (!partition.isServing || partition.isBeingRestored) return ErrorCode.NOT_LEADER_OR_FOLLOWER
    const known = this.find(groupId, partition)
    if (known !== undefined) return known
    const { account, warnings } = this.#host
    if (!account.hasRoomFor(SHARE_PARTITION_BYTES)) {
      warnings.warn({ group: groupId }, `cannot load a share partition: ${account.fullMessage}`)
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    }
    const share = new SharePartition(this.#host, groupId, partition)
    this.#groups.get(groupId)!.shares.set(partition, share)
    return share
  }

  #remove({ key, partition }: SharePartition): void {
    const group = this.#groups.get(key.groupId)!
    group.shares.delete(partition)
    if (group.users === 0 && group.shares.size === 0) this.#groups.delete(key.groupId)
  }

  closeGroup(groupId: string): void {
    for (const share of this.#groups.get(groupId)?.shares.values() ?? []) share.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  closeAll(): void {
    for (const groupId of this.#groups.keys()) this.closeGroup(groupId)
  }
}
