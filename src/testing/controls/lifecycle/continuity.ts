import { ApiError } from '#protocol/errors.js'
import { batches } from '../../../base/lists.js'
import type { NodeParts } from '../../../broker/node-parts.js'
import { type Command, USER_RECORDS_MAX } from '../../../controller/command.js'
import { type MetadataImage, NO_LEADER, type PartitionImage } from '../../../metadata/image.js'
import { partitionRecord } from '../../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../../metadata/record.js'

/** The partitions of a snapshot, by topic id. */
export type SavedPartitions = ReadonlyMap<string, readonly PartitionImage[]>

export function savePartitions(image: MetadataImage): SavedPartitions {
  return new Map([...image.topics.all()].map(({ id, partitions }) => [id, [...partitions]]))
}

/** Waits until a condition holds. Rejects if that takes too long. */
export type Until = (what: string, holds: () => boolean | Promise<boolean>) => Promise<void>

/**
 * Lets clients continue after a restore. They remember numbers that must never go back:
 *
 *   producer ids    if a new producer got the id of an old one, records would be dropped as duplicates
 *   leader epochs   clients ignore metadata with a lower epoch; a higher one makes consumers check their position
 */
export class Continuity {
  #nextProducerId = 0
  #leaderEpoch = 0

  /** Records the highest producer id and leader epoch that clients may have seen. */
  remember(image: MetadataImage): void {
    this.#nextProducerId = Math.max(this.#nextProducerId, image.producerIds.nextProducerId)
    for (const { partitions } of image.topics.all()) {
      for (const { leaderEpoch } of partitions) this.#leaderEpoch = Math.max(this.#leaderEpoch, leaderEpoch)
    }
  }

  /** Prepares nodes that have started from a snapshot, before clients reach them. */
  async resume(nodes: readonly NodeParts[], saved: SavedPartitions, until: Until): Promise<void> {
    let offset = -1
    const run = (command: Command<number>): Promise<void> =>
      until('the active controller', async () => {
        offset = await runOnActive(nodes, command)
        return offset !== -1
      })
    // Wait until all brokers are unfenced. If the active controller changed during startup, their sessions have
    // expired.
    await until('the heartbeats of the brokers', () =>
      nodes.every(({ broker, image }) => broker === null || !image().cluster.broker(broker.replicas.nodeId)?.fenced),
    )
    await run(this.#skipProducerIds)
    const all = [...saved].flatMap(([topicId, partitions]) => partitions.map((was, index) => ({ topicId, index, was })))
    for (const some of batches(all, USER_RECORDS_MAX)) await run(this.#electAgain(some))
    await until('the metadata', () => nodes.every(({ publisher }) => publisher.publishedOffset >= offset))
    for (const { broker, controller } of nodes) {
      if (controller !== null) controller.driver.uncleanElections = 0
      if (broker === null) continue
      // Forget all producer state, so that running producers can continue with any sequence number.
      for (const { log } of broker.replicas.onlinePartitions()) log.expireAllProducers()
      // Remove the snapshot's group members. Otherwise new consumers would wait for their sessions to expire.
      await until('the group coordinator', () => broker.groups.removeMembers('a snapshot was restored'))
    }
  }

  /** A leader epoch above any that clients have seen. */
  get nextLeaderEpoch(): number {
    return this.#leaderEpoch + 1
  }

  readonly #skipProducerIds: Command<number> = ({ image, nextOffset }) => {
    const nextProducerId = this.#nextProducerId
    if (nextProducerId <= image.producerIds.nextProducerId) return { records: [], response: nextOffset - 1 }
    const value = { brokerId: -1, brokerEpoch: -1, nextProducerId }
    return { records: [{ type: 'ProducerIdsRecord', version: 0, value }], response: nextOffset }
  }

  /**
   * Gives each partition the leader and ISR that it had in the snapshot, with a leader epoch above any that clients
   * have seen. Reinstating the ISR is safe, because each replica still has all its records from the snapshot.
   */
  #electAgain(partitions: readonly { topicId: string; index: number; was: PartitionImage }[]): Command<number> {
    return ({ image, nextOffset }) => {
      const records: MetadataRecord[] = []
      for (const { topicId, index, was } of partitions) {
        const now = image.topics.partitionById(topicId, index)
        if (now === undefined) continue
        const isValid = was.leader !== NO_LEADER && was.replicas.join() === now.replicas.join()
        const next = {
          ...(isValid ? was : now),
          directories: now.directories,
          leaderEpoch: Math.max(this.#leaderEpoch, now.leaderEpoch) + 1,
          partitionEpoch: now.partitionEpoch + 1,
        }
        records.push(partitionRecord(topicId, index, next, image.features.metadataVersion))
      }
      return { records, response: nextOffset + records.length - 1 }
    }
  }
}

/**
 * Expires the broker sessions from a snapshot whenever a controller becomes active during the restore. Otherwise the
 * controller would refuse the restarted brokers until their old sessions time out.
 */
export function endOldSessions({ quorum, controller, ports }: NodeParts, isRestoring: () => boolean): void {
  const expire: Command<void> = ({ image, sessions }) => {
    for (const id of image.cluster.brokers.keys()) if (sessions.get(id)?.lastContact !== Infinity) sessions.expire(id)
    return { records: [], response: undefined }
  }
  const onLeaderChange = (): void => {
    if (!isRestoring()) return
    // Defer `expire` until the controller has handled the leader change. If another node became the leader, the command
    // fails with an ApiError, which is expected.
    Promise.resolve()
      .then(() => controller?.driver.run(expire))
      .catch(error => {
        if (!(error instanceof ApiError)) ports.logger.error({ err: error }, 'cannot end the sessions of a snapshot')
      })
  }
  quorum.register({ onSnapshot: () => {}, onCommitted: () => {}, onLeaderChange })
}

/** Runs a command on the active controller. Returns its response, or -1 if no controller is active. */
async function runOnActive(nodes: readonly NodeParts[], command: Command<number>): Promise<number> {
  for (const { controller } of nodes) {
    try {
      if (controller !== null) return await controller.driver.run(command)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
    }
  }
  return -1
}
