import type { AclLookup } from './acl/acl-index.js'

/**
 * The cluster metadata at one offset of the metadata log. These interfaces are read-only views; metadata-state.ts
 * implements them by replaying records.
 *
 * The image object always shows the newest published state. Its entries (topics, partitions, brokers) are immutable: a
 * change replaces them. So an entry can be kept across an await and does not change.
 */
export interface MetadataImage {
  /** Offset of the last replayed record; -1 if there is none. */
  readonly offset: number
  /** Leader epoch of the last replayed record; -1 if there is none. */
  readonly epoch: number
  /** A number that increases whenever the published metadata changes. Use it as a cache key. */
  readonly changeNumber: number
  readonly features: FeaturesImage
  readonly cluster: ClusterImage
  readonly topics: TopicsImage
  readonly configs: ConfigsImage
  readonly clientQuotas: ClientQuotasImage
  readonly producerIds: ProducerIdsImage
  readonly acls: AclsImage
  readonly scram: ScramImage
  readonly delegationTokens: DelegationTokensImage
}

export interface FeaturesImage {
  /** The finalized metadata.version; the lowest supported one if the log does not contain any. */
  readonly metadataVersion: number
  /** Whether the log contains a metadata.version. */
  readonly hasMetadataVersion: boolean
  /** The finalized level of a feature; 0 if it is not finalized. */
  level(name: string): number
  /** Features above level 0, without metadata.version. */
  readonly levels: ReadonlyMap<string, number>
}

export interface ClusterImage {
  readonly brokers: ReadonlyMap<number, BrokerRegistration>
  readonly controllers: ReadonlyMap<number, ControllerRegistration>
  broker(id: number): BrokerRegistration | undefined
}

export interface RegisteredEndpoint {
  /** The listener name in upper case. */
  readonly name: string
  readonly host: string
  readonly port: number
  /** 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL. */
  readonly securityProtocol: number
}

export interface SupportedFeature {
  readonly name: string
  readonly minSupportedVersion: number
  readonly maxSupportedVersion: number
}

export interface BrokerRegistration {
  readonly id: number
  /** The broker epoch: the offset of the registration record. Requests with an older epoch are fenced. */
  readonly epoch: number
  /** A new uuid for each process. */
  readonly incarnationId: string
  readonly endpoints: readonly RegisteredEndpoint[]
  readonly features: readonly SupportedFeature[]
  readonly rack: string | null
  readonly fenced: boolean
  readonly inControlledShutdown: boolean
  readonly isMigratingZkBroker: boolean
  /** Ids of the online log directories, in the order of `sortedUuids`. */
  readonly directories: readonly string[]
  /** The sorted ids of directories that take no new replicas (KIP-1066); null until a heartbeat has reported them. */
  readonly cordonedDirectories: readonly string[] | null
}

export interface ControllerRegistration {
  readonly id: number
  readonly incarnationId: string
  readonly zkMigrationReady: boolean
  readonly endpoints: readonly RegisteredEndpoint[]
  readonly features: readonly SupportedFeature[]
}

export interface TopicsImage {
  readonly topicCount: number
  readonly partitionCount: number
  byName(name: string): TopicImage | undefined
  byId(id: string): TopicImage | undefined
  partition(name: string, partition: number): PartitionImage | undefined
  partitionById(id: string, partition: number): PartitionImage | undefined
  /** Whether an unclean election passed over the replica on `nodeId`, and it has not rejoined the ISR since. */
  isPassedOver(id: string, partition: number, nodeId: number): boolean
  /** Whether this process has replayed the deletion of a topic. Snapshots do not show deletions. */
  isDeleted(id: string): boolean
  /** All topics in any order. */
  all(): IterableIterator<TopicImage>
  /** Finds a topic whose name differs from `name` only in '.' and '_', which metric names cannot distinguish. */
  collidingName(name: string): string | undefined
  /** All topic names in Kafka's order (by UTF-16 code unit). Sorted once per change. */
  sortedNames(): readonly string[]
}

export interface TopicImage {
  readonly name: string
  readonly id: string
  /** The partitions, indexed by their number. */
  readonly partitions: readonly PartitionImage[]
}

export const NO_LEADER = -1

/** 0: recovered. 1: the leader was elected uncleanly and has not recovered yet. */
export type LeaderRecoveryState = 0 | 1

export interface PartitionImage {
  readonly replicas: readonly number[]
  /** The directory id of each replica, in the order of `replicas`. See directory-id.ts for reserved ids. */
  readonly directories: readonly string[]
  readonly isr: readonly number[]
  readonly removingReplicas: readonly number[]
  readonly addingReplicas: readonly number[]
  /** Eligible leader replicas (KIP-966). */
  readonly elr: readonly number[]
  readonly lastKnownElr: readonly number[]
  /** A broker id, or NO_LEADER. */
  readonly leader: number
  readonly leaderRecoveryState: LeaderRecoveryState
  readonly leaderEpoch: number
  readonly partitionEpoch: number
}

/** ConfigResource types in records and requests. */
export const ResourceType = { TOPIC: 2, BROKER: 4, BROKER_LOGGER: 8, CLIENT_METRICS: 16, GROUP: 32 } as const

export interface ConfigResource {
  /** One of ResourceType. */
  readonly type: number
  /** The resource name. With type BROKER, an empty name means the default for all brokers. */
  readonly name: string
}

export interface ConfigsImage {
  /** The dynamic configuration of a resource; empty if there is none. */
  of(type: number, name: string): ReadonlyMap<string, string>
  /** Names of the resources of a type that have a dynamic configuration. */
  resourceNames(type: number): readonly string[]
}

export interface QuotaEntityPart {
  /** 'user', 'client-id' or 'ip'. */
  readonly entityType: string
  /** The name of the user, client or address; null for the default entity. */
  readonly entityName: string | null
}

export interface ClientQuotaEntry {
  readonly entity: readonly QuotaEntityPart[]
  /** Quotas by key (producer_byte_rate, …). */
  readonly quotas: ReadonlyMap<string, number>
}

export interface ClientQuotasImage {
  all(): IterableIterator<ClientQuotaEntry>
  of(entity: readonly QuotaEntityPart[]): ClientQuotaEntry | undefined
}

export interface ProducerIdsImage {
  /** The first id of the next block; 0 before the first block was allocated. */
  readonly nextProducerId: number
}

export interface AclEntry {
  readonly id: string
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

export interface AclsImage {
  readonly entries: ReadonlyMap<string, AclEntry>
  /** The lookup index over the ACL entries. It is updated in place. */
  readonly index: AclLookup
}

export interface ScramCredential {
  readonly salt: Uint8Array
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
  readonly iterations: number
}

export interface ScramImage {
  /** Looks up a user's credential. `mechanism` is 1 for SCRAM-SHA-256 and 2 for SCRAM-SHA-512. */
  credential(mechanism: number, user: string): ScramCredential | undefined
  /** Credentials by user. */
  users(mechanism: number): ReadonlyMap<string, ScramCredential>
  /**
   * Returns the object that stands for a credential since its creation. A change of the password keeps it. A deletion
   * ends it, and so does a snapshot with other keys, because a snapshot may hide a deletion.
   */
  origin(mechanism: number, user: string): object | undefined
}

export interface DelegationToken {
  readonly tokenId: string
  /** The token's owner and requester are principals such as 'User:alice'. */
  readonly owner: string
  readonly requester: string
  readonly renewers: readonly string[]
  readonly issueTimestamp: number
  readonly maxTimestamp: number
  readonly expirationTimestamp: number
}

export interface DelegationTokensImage {
  readonly tokens: ReadonlyMap<string, DelegationToken>
}
