/** Metadata records for tests that play the controller. */
import type { MetadataRecord } from '#src/metadata/record.js'

type ValueOf<Type> = Extract<MetadataRecord, { type: Type }>['value']

/** The directory of a replica that has not been assigned to one. */
export const UNASSIGNED = 'AAAAAAAAAAAAAAAAAAAAAQ'

/** A new partition. Without changes, all replicas are in sync and the first one leads. */
export function partitionRecord(
  topicId: string,
  partitionId: number,
  replicas: readonly number[],
  changes: Partial<ValueOf<'PartitionRecord'>> = {},
): MetadataRecord {
  const value = {
    partitionId,
    topicId,
    replicas: [...replicas],
    isr: [...replicas],
    removingReplicas: [],
    addingReplicas: [],
    leader: replicas[0]!,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: replicas.map(() => UNASSIGNED),
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  }
  return { type: 'PartitionRecord', version: 2, value: { ...value, ...changes } }
}

/** The registration of a broker, which is unfenced without changes. */
export function brokerRecord(
  brokerId: number,
  brokerEpoch: number,
  changes: Partial<ValueOf<'RegisterBrokerRecord'>>,
): MetadataRecord {
  const value = {
    brokerId,
    isMigratingZkBroker: false,
    incarnationId: 'AAAAAAAAAAAAAAAAAAAABA',
    brokerEpoch,
    endPoints: [],
    features: [],
    rack: null,
    fenced: false,
    inControlledShutdown: false,
    logDirs: [],
    cordonedLogDirs: null,
  }
  return { type: 'RegisterBrokerRecord', version: 3, value: { ...value, ...changes } }
}
