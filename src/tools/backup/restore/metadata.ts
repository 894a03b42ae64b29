/**
 * Builds the metadata of a restored cluster, as if all brokers had shut down cleanly. The brokers are registered and
 * fenced, no partition has a leader, and the replicas are eligible leaders (KIP-966). A restored broker proves its
 * clean shutdown by presenting its previous broker epoch. A broker with an empty directory cannot, so it never leads a
 * partition whose records it lacks.
 */

import { ErrorCode } from '#protocol/errors.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { MIN_ISR, REPLICAS_DEFAULT, STORED_MIN_ISR_DEFAULT } from '../../../config/replica-defaults.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import { createAcls } from '../../../controller/access/create-acls.js'
import type { Command } from '../../../controller/command.js'
import { alterClientQuotas } from '../../../controller/configs/alter-client-quotas.js'
import { Controller } from '../../../controller/controller.js'
import type { Acl } from '../../../kafka-client/admin/acls.js'
import type { ApiOutcome } from '../../../kafka-client/failure.js'
import { PermissionType } from '../../../metadata/acl/acl-codes.js'
import { DirectoryId } from '../../../metadata/directory-id.js'
import { bootstrapFeatureRecords } from '../../../metadata/format/bootstrap-records.js'
import { NO_LEADER, ResourceType } from '../../../metadata/image.js'
import { brokerRecord, configRecord, partitionRecord } from '../../../metadata/image-to-records.js'
import { METADATA_VERSION, METADATA_VERSION_MAX } from '../../../metadata/metadata-version.js'
import { ownRangeStart } from '../../../metadata/producer-id-range.js'
import type { MetadataRecord } from '../../../metadata/record.js'
import { seedMarkRecord, UNMARKED_PAST } from '../../../metadata/seed-marks.js'
import { MetadataState } from '../../../metadata/state/metadata-state.js'
import { LeaderRecovery } from '../../../metadata/state/partition-state.js'
import type { Random } from '../../../runtime/ports.js'
import type { Changes } from '../../transfer/changes.js'
import type { BackupManifest } from '../format/manifest.js'
import type { RestoredBroker, RestoredTopic } from './plan-types.js'

/** The broker epoch of a restored broker. Its first registration gives it a higher one. */
export const RESTORED_BROKER_EPOCH = 0
/** The gap before the first new producer id. It skips ids that the old cluster issued after the backup. */
const PRODUCER_ID_GAP = 100_000_000

/**
 * Returns a producer id that neither cluster has used. The id is derived from the manifest and `label`, so all machines
 * of a restore compute the same id.
 */
export function unusedProducerId({ id, producerIdMax }: BackupManifest, label: string): number {
  // Ignore the huge random ids of some hosted services, which this cluster's ids will never reach. Also
  // ignore the foreign ids of copies, which backups of earlier versions have counted.
  const highest = producerIdMax < Number.MAX_SAFE_INTEGER / 2 && !isForeignProducerId(producerIdMax) ? producerIdMax : 0
  const start = ownRangeStart(`${id} ${label}`)
  // The restored logs keep their producer ids, so the new id must also be above the highest id of the old cluster.
  return Math.max(start, highest + PRODUCER_ID_GAP + (start % 2 ** 32))
}

export function clusterRecords(brokers: readonly RestoredBroker[], broker: BrokerConfig, nextProducerId: number) {
  return [
    ...brokers.map(one => registration(one, true)),
    ...configRecords(ResourceType.BROKER, '', broker.clusterConfig),
    // A backup does not say what seeds have created, so an old seed could bring back a deleted user or a revoked ACL.
    seedMarkRecord({ name: UNMARKED_PAST, value: 'true' }),
    { type: 'ProducerIdsRecord', version: 0, value: { brokerId: -1, brokerEpoch: -1, nextProducerId } },
  ] satisfies MetadataRecord[]
}

export function topicRecords(topic: RestoredTopic, broker: BrokerConfig): MetadataRecord[] {
  const { name, id } = topic
  const options = new Map(topic.options)
  if (topic.replicationFactor >= REPLICAS_DEFAULT && !options.has(MIN_ISR) && !broker.effective.has(MIN_ISR)) {
    options.set(MIN_ISR, STORED_MIN_ISR_DEFAULT)
  }
  const { minInsyncReplicas } = topicConfigOf(broker, options)
  const partitions = topic.replicas.map((replicas, index) => {
    const partition = {
      replicas,
      directories: replicas.map(() => DirectoryId.UNASSIGNED),
      isr: [],
      removingReplicas: [],
      addingReplicas: [],
      // With min.insync.replicas=1, the first leader can commit new records alone. The other replicas would lack those
      // records, so they must not be listed as eligible leaders.
      elr: minInsyncReplicas > 1 ? replicas : replicas.slice(0, 1),
      lastKnownElr: [],
      leader: NO_LEADER,
      leaderRecoveryState: LeaderRecovery.RECOVERED,
      leaderEpoch: topic.partitions[index]!.leaderEpoch,
      partitionEpoch: 0,
    }
    return partitionRecord(id, index, partition, METADATA_VERSION_MAX)
  })
  const first: MetadataRecord = { type: 'TopicRecord', version: 0, value: { name, topicId: id } }
  return [first, ...partitions, ...configRecords(ResourceType.TOPIC, name, options)]
}

export function configRecords(resourceType: number, resourceName: string, options: ReadonlyMap<string, string>) {
  return [...options].map(([name, value]) => configRecord(resourceType, resourceName, name, value))
}

/** Builds the records for ACLs and quotas. A temporary controller validates them, and invalid ones are dropped. */
export function accessRecords(
  { acls, quotas }: Pick<BackupManifest, 'acls' | 'quotas'>,
  { broker, random, changes }: { readonly broker: BrokerConfig; readonly random: Random; readonly changes: Changes },
): MetadataRecord[] {
  const state = new MetadataState()
  for (const record of bootstrapFeatureRecords(new Map([[METADATA_VERSION, METADATA_VERSION_MAX]])))
    state.replay(record)
  const identity = { nodeId: broker.node.nodeId, clusterId: '', supportedFeatures: [] }
  const parts = { identity, staticConfig: broker, state, kraftVersion: () => 0, random, clock: { wallTime: () => 0 } }
  const controller = new Controller(parts, 0)
  const run = <R>(kind: string, name: string, command: Command<R>, resultOf: (response: R) => ApiOutcome) => {
    try {
      const { records, response } = controller.evaluate(command, 0, 0)
      const { errorCode, errorMessage } = resultOf(response)
      if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? '')
      for (const record of records) state.replay(record)
      return records
    } catch (error) {
      changes.add(kind, name, `left out: ${(error as Error).message}`)
      return []
    }
  }
  const ofAcls = acls.flatMap(acl => {
    const command = createAcls({ creations: [{ ...acl, resourcePatternType: acl.patternType }] })
    return run('ACL', aclName(acl), command, ({ results }) => results[0]!)
  })
  const ofQuotas = quotas.flatMap(quota => {
    const entity = Object.entries(quota.entity).map(([entityType, entityName]) => ({ entityType, entityName }))
    const name = entity.map(({ entityType, entityName }) => `${entityType}=${entityName ?? '(default)'}`).join('/')
    return Object.entries(quota.values).flatMap(([key, value]) => {
      const entries = [{ entity, ops: [{ key, value, remove: false }] }]
      const command = alterClientQuotas({ entries, validateOnly: false }, new Set())
      return run('quota', `${key}=${value} of ${name}`, command, response => response.entries[0]!)
    })
  })
  return [...ofAcls, ...ofQuotas]
}

function aclName({ principal, resourceName, permissionType }: Acl): string {
  return `that ${permissionType === PermissionType.DENY ? 'denies' : 'allows'} ${principal} '${resourceName}'`
}

export function registration({ id, rack }: RestoredBroker, fenced: boolean): MetadataRecord {
  const unknown = { incarnationId: ZERO_UUID, endpoints: [], features: [], directories: [], cordonedDirectories: null }
  const state = { fenced, inControlledShutdown: false, isMigratingZkBroker: false }
  return brokerRecord({ id, rack, epoch: RESTORED_BROKER_EPOCH, ...unknown, ...state }, METADATA_VERSION_MAX)
}
