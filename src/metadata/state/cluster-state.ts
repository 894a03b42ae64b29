import type { Change } from '../delta.js'
import { sortedUuids } from '../directory-id.js'
import type {
  BrokerRegistration,
  ClusterImage,
  ControllerRegistration,
  RegisteredEndpoint,
  SupportedFeature,
} from '../image.js'
import type { MetadataRecordValues } from '../record.js'

/** Registrations of brokers and controllers, built by replaying records. */
export class ClusterState implements ClusterImage {
  readonly #brokers = new Registrations<BrokerRegistration>()
  readonly #controllers = new Registrations<ControllerRegistration>()

  get brokers(): ReadonlyMap<number, BrokerRegistration> {
    return this.#brokers.byId
  }

  get controllers(): ReadonlyMap<number, ControllerRegistration> {
    return this.#controllers.byId
  }

  broker(id: number): BrokerRegistration | undefined {
    return this.#brokers.byId.get(id)
  }

  replayRegisterBroker(record: MetadataRecordValues['RegisterBrokerRecord']): void {
    this.#brokers.set(record.brokerId, {
      id: record.brokerId,
      epoch: record.brokerEpoch,
      incarnationId: record.incarnationId,
      endpoints: record.endPoints.map(copyEndpoint),
      features: record.features.map(copyFeature),
      rack: record.rack,
      fenced: record.fenced,
      inControlledShutdown: record.inControlledShutdown,
      isMigratingZkBroker: record.isMigratingZkBroker,
      directories: sortedUuids(record.logDirs),
      cordonedDirectories: record.cordonedLogDirs === null ? null : sortedUuids(record.cordonedLogDirs),
    })
  }

  replayUnregisterBroker(record: MetadataRecordValues['UnregisterBrokerRecord']): void {
    this.#brokerOf(record.brokerId, record.brokerEpoch, 'UnregisterBrokerRecord')
    this.#brokers.set(record.brokerId, null)
  }

  /** Replays the legacy FenceBrokerRecord and UnfenceBrokerRecord. */
  replayFence(id: number, epoch: number, fenced: boolean): void {
    this.#brokers.set(id, {
      ...this.#brokerOf(id, epoch, fenced ? 'FenceBrokerRecord' : 'UnfenceBrokerRecord'),
      fenced,
    })
  }

  replayRegistrationChange(record: MetadataRecordValues['BrokerRegistrationChangeRecord']): void {
    const before = this.#brokerOf(record.brokerId, record.brokerEpoch, 'BrokerRegistrationChangeRecord')
    if (record.fenced < -1 || record.fenced > 1)
      throw new Error(`BrokerRegistrationChangeRecord with invalid fenced value ${record.fenced}`)
    if (record.inControlledShutdown < 0 || record.inControlledShutdown > 1) {
      throw new Error(
        `BrokerRegistrationChangeRecord with invalid inControlledShutdown value ${record.inControlledShutdown}`,
      )
    }
    this.#brokers.set(record.brokerId, {
      ...before,
      fenced: record.fenced === 0 ? before.fenced : record.fenced === 1,
      inControlledShutdown: before.inControlledShutdown || record.inControlledShutdown === 1,
      directories: record.logDirs.length === 0 ? before.directories : sortedUuids(record.logDirs),
      cordonedDirectories:
        record.cordonedLogDirs === null ? before.cordonedDirectories : sortedUuids(record.cordonedLogDirs),
    })
  }

  replayRegisterController(record: MetadataRecordValues['RegisterControllerRecord']): void {
    this.#controllers.set(record.controllerId, {
      id: record.controllerId,
      incarnationId: record.incarnationId,
      zkMigrationReady: record.zkMigrationReady,
      endpoints: record.endPoints.map(copyEndpoint),
      features: record.features.map(copyFeature),
    })
  }

  replayUnregisterController(id: number): void {
    if (!this.#controllers.byId.has(id))
      throw new Error(`UnregisterControllerRecord for controller ${id}, which is not registered`)
    this.#controllers.set(id, null)
  }

  takeBrokerChanges(): ReadonlyMap<number, Change<BrokerRegistration>> {
    return this.#brokers.takeChanges()
  }

  takeControllerChanges(): ReadonlyMap<number, Change<ControllerRegistration>> {
    return this.#controllers.takeChanges()
  }

  copyFrom(other: ClusterImage): void {
    this.#brokers.copyFrom(other.brokers)
    this.#controllers.copyFrom(other.controllers)
  }

  #brokerOf(id: number, epoch: number, record: string): BrokerRegistration {
    const broker = this.#brokers.byId.get(id)
    if (broker === undefined) throw new Error(`${record} for broker ${id}, which is not registered`)
    if (broker.epoch !== epoch)
      throw new Error(`${record} for broker ${id} has epoch ${epoch}, but the broker's epoch is ${broker.epoch}`)
    return broker
  }
}

/** The registrations of one kind of node, and their changes since the last `takeChanges`. */
class Registrations<Entry> {
  readonly byId = new Map<number, Entry>()
  #changes = new Map<number, Change<Entry>>()

  /** Replaces a registration. Null removes it. */
  set(id: number, after: Entry | null): void {
    const { before } = this.#changes.get(id) ?? { before: this.byId.get(id) ?? null }
    this.#changes.set(id, { before, after })
    if (after === null) this.byId.delete(id)
    else this.byId.set(id, after)
  }

  takeChanges(): ReadonlyMap<number, Change<Entry>> {
    const changes = this.#changes
    this.#changes = new Map()
    return changes
  }

  copyFrom(other: ReadonlyMap<number, Entry>): void {
    this.byId.clear()
    for (const [id, entry] of other) this.byId.set(id, entry)
  }
}

/** Copies an endpoint without any unknown tagged fields. */
export function copyEndpoint({ name, host, port, securityProtocol }: RegisteredEndpoint): RegisteredEndpoint {
  return { name, host, port, securityProtocol }
}

/** Copies a feature range without any unknown tagged fields. */
export function copyFeature({ name, minSupportedVersion, maxSupportedVersion }: SupportedFeature): SupportedFeature {
  return { name, minSupportedVersion, maxSupportedVersion }
}
