/**
 * Protects the logs of a directory that returns after a wipe (`controller/recovery/wipe.ts`). Their partitions have
 * begun again at offset 0, so following a leader would truncate these logs, or delete them below its log start offset.
 */

import { directoryOfReplica } from '../../controller/cluster-view.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import { type MetadataImage, NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import { earlierDirectoriesOf } from '../../metadata/registration/wipe-features.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { Logger } from '../../runtime/ports.js'

export class WipedLogs {
  readonly #replicas: ReplicaManager
  readonly #logger: Logger
  /** The replicas without a leader whose logs are from before a wipe. */
  readonly #undecided = new WeakSet<Partition>()

  constructor(replicas: ReplicaManager, logger: Logger) {
    this.#replicas = replicas
    this.#logger = logger
  }

  judge(partition: Partition, image: PartitionImage, isNew: boolean): ReturnType<typeof judgeWipedLog> {
    const { nodeId, image: metadata } = this.#replicas
    if (!(isNew ? isFromBeforeWipe(partition, nodeId, metadata!) : this.#undecided.delete(partition))) return 'current'
    const verdict = judgeWipedLog(partition, nodeId, image, isNew)
    if (verdict === 'undecided') this.#undecided.add(partition)
    if (verdict !== 'stray') return verdict
    const advice = `To get its records, see \`ottla set-aside list ${partition.directory.absolutePath}\``
    const fields = { folder: partition.log.directoryPath }
    this.#logger.warn(fields, `found a stray log: it is from before the brokers were wiped. ${advice}`)
    return verdict
  }
}

/** Whether a replica that was just opened has records in a directory without which the cluster has begun again. */
function isFromBeforeWipe({ log, directory }: Partition, nodeId: number, { cluster }: MetadataImage): boolean {
  const id = directory.metaProperties?.directoryId ?? null
  return id !== null && log.size > 0 && earlierDirectoriesOf(cluster.broker(nodeId)).wiped.includes(id)
}

/**
 * Decides on a log from before a wipe:
 *
 *   'current'     the controller has taken the directory back, so the log is an ordinary one
 *   'stray'       the partition has gone on with another history
 *   'undecided'   the partition has no leader, and the other old directories may be about to return too
 */
function judgeWipedLog(
  { directory }: Partition,
  nodeId: number,
  image: PartitionImage,
  isNew: boolean,
): 'current' | 'stray' | 'undecided' {
  if (!image.replicas.includes(nodeId)) return 'stray'
  const assigned = directoryOfReplica(image, nodeId)
  // A wipe leaves the replicas of a broker with several directories unassigned. If a replica is unassigned already
  // when it is opened, that was an earlier wipe, which did not take this directory back.
  const isAssigned =
    assigned === directory.metaProperties?.directoryId || (assigned === DirectoryId.UNASSIGNED && !isNew)
  if (isAssigned || image.leader === nodeId) return 'current'
  return image.leader === NO_LEADER ? 'undecided' : 'stray'
}
