import { strict as assert } from 'node:assert'
import { isEmptyDelta, type MetadataDelta } from '../delta.js'
import type { MetadataImage } from '../image.js'
import type { MetadataRecord, MetadataRecordType, MetadataRecordValues } from '../record.js'
import { AclsState, DelegationTokensState, ProducerIdsState, ScramState } from './access-state.js'
import { ClientQuotasState } from './client-quotas-state.js'
import { ClusterState } from './cluster-state.js'
import { ConfigsState } from './configs-state.js'
import { FeaturesState } from './features-state.js'
import { TopicsState } from './topics-state.js'

/** Maximum number of records in a metadata transaction. Real ones have a few hundred. */
const TRANSACTION_RECORDS_MAX = 1_000_000

/**
 * A metadata image that changes only through `replay`. A controller node has two images. The publisher's image
 * contains the committed records. The active controller's image also contains the uncommitted ones.
 *
 * Records of a metadata transaction (KIP-868) are buffered until the transaction ends:
 *
 *   Begin  a b c  End     -> a b c are replayed at End
 *   Begin  a b c  Abort   -> nothing
 */
export class MetadataState implements MetadataImage {
  readonly features = new FeaturesState()
  readonly cluster = new ClusterState()
  readonly topics = new TopicsState()
  readonly configs = new ConfigsState()
  readonly clientQuotas = new ClientQuotasState()
  readonly producerIds = new ProducerIdsState()
  readonly acls = new AclsState()
  readonly scram = new ScramState()
  readonly delegationTokens = new DelegationTokensState()
  /** The types of the records that were applied since the last `takeDelta`. */
  readonly #appliedTypes = new Set<MetadataRecordType>()
  #offset = -1
  #epoch = -1
  #changeNumber = 0
  #transaction: MetadataRecord[] | null = null

  get offset(): number {
    return this.#offset
  }

  get epoch(): number {
    return this.#epoch
  }

  get changeNumber(): number {
    return this.#changeNumber
  }

  get inTransaction(): boolean {
    return this.#transaction !== null
  }

  /**
   * Replays one record, or buffers it until the open transaction ends. Throws if the record contradicts the current
   * state, because this node would otherwise diverge from the others.
   */
  replay(record: MetadataRecord): void {
    const transaction = this.#transaction
    switch (record.type) {
      case 'BeginTransactionRecord':
        if (transaction !== null) throw new Error('BeginTransactionRecord during an open metadata transaction')
        this.#transaction = []
        return
      case 'EndTransactionRecord':
        if (transaction === null) throw new Error('EndTransactionRecord without an open metadata transaction')
        this.#transaction = null
        for (const kept of transaction) this.#apply(kept)
        return
      case 'AbortTransactionRecord':
        if (transaction === null) throw new Error('AbortTransactionRecord without an open metadata transaction')
        this.#transaction = null
        return
    }
    if (transaction === null) this.#apply(record)
    else if (transaction.length >= TRANSACTION_RECORDS_MAX)
      throw new Error('too many records in a metadata transaction')
    else transaction.push(withOwnBytes(record))
  }

  /** Sets the offset and epoch of the last replayed record. */
  setPosition(offset: number, epoch: number): void {
    assert(offset >= this.#offset && epoch >= this.#epoch, 'replay is deterministic: records come in order')
    this.#offset = offset
    this.#epoch = epoch
  }

  /** Returns the changes since the last call. The changed entries are immutable from now on. */
  takeDelta(): MetadataDelta {
    const applied = this.#appliedTypes
    const delta = {
      fromSnapshot: false,
      topics: this.topics.takeChanges(),
      brokers: this.cluster.takeBrokerChanges(),
      controllers: this.cluster.takeControllerChanges(),
      configs: this.configs.takeChanges(),
      features: this.features.takeChanges(),
      clientQuotasChanged: applied.has('ClientQuotaRecord'),
      producerIdsChanged: applied.has('ProducerIdsRecord'),
      aclsChanged: applied.has('AccessControlEntryRecord') || applied.has('RemoveAccessControlEntryRecord'),
      scramChanged: applied.has('UserScramCredentialRecord') || applied.has('RemoveUserScramCredentialRecord'),
      delegationTokensChanged: applied.has('DelegationTokenRecord') || applied.has('RemoveDelegationTokenRecord'),
    }
    applied.clear()
    if (!isEmptyDelta(delta)) this.#changeNumber++
    return delta
  }

  /** Returns a copy that shares the immutable entries. There must be no changes since the last `takeDelta`. */
  copy(): MetadataState {
    const copy = new MetadataState()
    copy.replaceWith(this)
    copy.#changeNumber = this.#changeNumber
    return copy
  }

  /** Takes over the state of another instance. */
  replaceWith(other: MetadataState): void {
    this.features.copyFrom(other.features)
    this.cluster.copyFrom(other.cluster)
    this.topics.copyFrom(other.topics)
    this.configs.copyFrom(other.configs)
    this.clientQuotas.copyFrom(other.clientQuotas)
    this.producerIds.copyFrom(other.producerIds)
    this.acls.copyFrom(other.acls)
    this.scram.copyFrom(other.scram)
    this.delegationTokens.copyFrom(other.delegationTokens)
    this.#offset = other.#offset
    this.#epoch = other.#epoch
    this.#transaction = other.#transaction === null ? null : [...other.#transaction]
    this.#changeNumber++
    // Discard pending changes: they belong to the old state.
    this.takeDelta()
  }

  #apply(record: MetadataRecord): void {
    const replayer = replayers[record.type] as ((state: MetadataState, value: unknown) => void) | undefined
    if (replayer === undefined) throw new Error(`metadata record of unknown type '${record.type}'`)
    replayer(this, record.value)
    this.#appliedTypes.add(record.type)
  }
}

const ignore = (): void => {}

/** The replay function for each record type, except those of transactions. */
const replayers: {
  readonly [T in MetadataRecordType]: (state: MetadataState, value: MetadataRecordValues[T]) => void
} = {
  RegisterBrokerRecord: (state, value) => state.cluster.replayRegisterBroker(value),
  UnregisterBrokerRecord: (state, value) => state.cluster.replayUnregisterBroker(value),
  BrokerRegistrationChangeRecord: (state, value) => state.cluster.replayRegistrationChange(value),
  FenceBrokerRecord: (state, value) => state.cluster.replayFence(value.id, value.epoch, true),
  UnfenceBrokerRecord: (state, value) => state.cluster.replayFence(value.id, value.epoch, false),
  RegisterControllerRecord: (state, value) => state.cluster.replayRegisterController(value),
  UnregisterControllerRecord: (state, value) => state.cluster.replayUnregisterController(value.controllerId),
  TopicRecord: (state, value) => state.topics.replayTopic(value),
  PartitionRecord: (state, value) => state.topics.replayPartition(value),
  PartitionChangeRecord: (state, value) => state.topics.replayPartitionChange(value),
  RemoveTopicRecord: (state, value) => state.configs.removeTopic(state.topics.replayRemoveTopic(value).name),
  ClearElrRecord: (state, value) => state.topics.replayClearElr(value),
  ConfigRecord: (state, value) => state.configs.replayConfig(value),
  FeatureLevelRecord: (state, value) => state.features.replayFeatureLevel(value),
  ProducerIdsRecord: (state, value) => state.producerIds.replayProducerIds(value),
  ClientQuotaRecord: (state, value) => state.clientQuotas.replayClientQuota(value),
  AccessControlEntryRecord: (state, value) => state.acls.replayAccessControlEntry(value),
  RemoveAccessControlEntryRecord: (state, value) => state.acls.replayRemoveAccessControlEntry(value),
  UserScramCredentialRecord: (state, value) => state.scram.replayUserScramCredential(value),
  RemoveUserScramCredentialRecord: (state, value) => state.scram.replayRemoveUserScramCredential(value),
  DelegationTokenRecord: (state, value) => state.delegationTokens.replayDelegationToken(value),
  RemoveDelegationTokenRecord: (state, value) => state.delegationTokens.replayRemoveDelegationToken(value),
  NoOpRecord: ignore,
  ZkMigrationStateRecord: ignore,
  BeginTransactionRecord: ignore,
  EndTransactionRecord: ignore,
  AbortTransactionRecord: ignore,
}

/** Copies a record's byte fields, because the read buffer behind them may be reused before the transaction ends. */
function withOwnBytes(record: MetadataRecord): MetadataRecord {
  if (record.type !== 'UserScramCredentialRecord') return record
  const { salt, storedKey, serverKey } = record.value
  const value = {
    ...record.value,
    salt: Buffer.from(salt),
    storedKey: Buffer.from(storedKey),
    serverKey: Buffer.from(serverKey),
  }
  return { ...record, value }
}
