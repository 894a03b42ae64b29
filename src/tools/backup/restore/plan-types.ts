import { entryOf } from '../../../base/lists.js'
import type { ConfigMap } from '../../../config/layers.js'
import type { MetadataRecord } from '../../../metadata/record.js'

/** What one partition holds after a restore. */
export interface RestoredPartition {
  readonly startOffset: number
  readonly endOffset: number
  /** No batch has a higher leader epoch. */
  readonly leaderEpoch: number
  readonly bytes: number
  /** Its batches if the restore makes them, as for group offsets. Null if they come from the backup. */
  readonly batches: readonly Buffer[] | null
}

export interface UnplacedTopic {
  readonly name: string
  readonly id: string
  readonly options: ReadonlyMap<string, string>
  readonly replicationFactor: number
  readonly partitions: readonly RestoredPartition[]
}

export interface RestoredTopic extends UnplacedTopic {
  /** The node ids for each partition. */
  readonly replicas: readonly (readonly number[])[]
}

export interface RestoredBroker {
  readonly id: number
  readonly rack: string | null
}

/**
 * The whole new cluster. It follows from the backup and the choices of the user alone, never from the clock or from
 * chance, so that nodes on different machines arrive at the same plan and write the same bytes.
 */
export interface RestorePlan {
  readonly clusterId: string
  /** The time of the records that the restore adds, ms since 1970. */
  readonly timeMs: number
  /** The producer of the markers that the restore adds outside of transactions. */
  readonly producerId: number
  /** The dynamic defaults of the cluster. */
  readonly defaults: ConfigMap
  readonly topics: readonly RestoredTopic[]
  /** All metadata except the features. */
  readonly records: readonly MetadataRecord[]
}

/** The same change of many topics or groups makes one line, which names all of them. */
export class Changes {
  readonly #names = new Map<string, Map<string, string[]>>()

  /** `kind` is a noun in the singular. */
  add(kind: string, name: string, change: string): void {
    const ofKind = entryOf(this.#names, kind, () => new Map<string, string[]>())
    entryOf(ofKind, change, () => []).push(name)
  }

  get lines(): string[] {
    return [...this.#names].flatMap(([kind, ofKind]) =>
      [...ofKind].map(([change, names]) => `${kind}${names.length > 1 ? 's' : ''} ${names.join(', ')}: ${change}`),
    )
  }
}
