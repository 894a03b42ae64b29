import { isOnlineDirectory } from '../metadata/directory-id.js'
import type { MetadataImage } from '../metadata/image.js'
import { findLineageId } from '../metadata/registration/integrity-feature.js'

/** What a partition leader needs to know about other brokers. */
export interface BrokerView {
  /** The epoch of a broker that is registered and unfenced, otherwise -1. */
  liveEpochOf(brokerId: number): number
  /** Whether the broker may join an ISR: it is unfenced and not in controlled shutdown. */
  isActive(brokerId: number): boolean
  /** Whether the controller has demoted the broker as sick. */
  isDemoted?(brokerId: number): boolean
  /** Whether the given log directory is online on that broker, according to the metadata. */
  hasDirectory(brokerId: number, directoryId: string): boolean
  /**
   * Whether a broker keeps integrity records: files that list the segments and gaps that each log should have. Kafka
   * does not keep them.
   */
  keepsIntegrityRecords?(brokerId: number): boolean
}

/** Creates a view that reads the latest metadata at each call. `image` returns null before the first metadata. */
export function createBrokerView(image: () => MetadataImage | null): BrokerView {
  // A follower asks for each append, so do not search the features each time.
  const keepsRecords = new WeakMap<object, boolean>()
  return {
    keepsIntegrityRecords: brokerId => {
      const broker = image()?.cluster.broker(brokerId)
      if (broker === undefined) return false
      let keeps = keepsRecords.get(broker)
      if (keeps === undefined) keepsRecords.set(broker, (keeps = findLineageId(broker) !== null))
      return keeps
    },
    liveEpochOf: brokerId => {
      const broker = image()?.cluster.broker(brokerId)
      return broker === undefined || broker.fenced ? -1 : broker.epoch
    },
    isActive: brokerId => {
      const broker = image()?.cluster.broker(brokerId)
      return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
    },
    hasDirectory: (brokerId, directoryId) =>
      isOnlineDirectory(directoryId, image()?.cluster.broker(brokerId)?.directories ?? []),
  }
}
