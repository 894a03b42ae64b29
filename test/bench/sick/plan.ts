/** What the benchmark tells the process of a trial, and what it gets back. A trial is one fault on a new cluster. */
import type { MetadataChanges } from './metadata-changes.js'
import type { Pause } from './pauses.js'

export const VICTIMS = ['controller', 'other'] as const

export interface ClientCommand {
  readonly name: string
  readonly command: readonly string[]
}

/** What a cluster needs to start. The suite `failover` uses it too. */
export interface ClusterPlan {
  /** The prefix of the network namespaces. */
  readonly network: string
  readonly folder: string
  readonly keepsFolder: boolean
  /** The script of the command `ottla`. */
  readonly ottla: string
  /** The script with which the nodes first start, if they are upgraded to `ottla` by their restart. */
  readonly earlier?: string | undefined
  /** Java's flags for the class path of Apache Kafka, or null if the nodes run Ottla. */
  readonly kafka: readonly string[] | null
  readonly nodes: number
  readonly hasTls: boolean
  readonly hasBrokerListener: boolean
  /** Further broker configs as `name=value`. */
  readonly configs: readonly string[]
}

export interface Plan extends ClusterPlan {
  readonly fault: string
  readonly victim: (typeof VICTIMS)[number]
  readonly partitions: number
  readonly clients: readonly ClientCommand[]
  readonly isTuned: boolean
  readonly runsDoctor: boolean
  readonly warmMs: number
  readonly faultMs: number
  readonly afterMs: number
  readonly afterMsMax: number
}

export interface RecordCheck {
  readonly acknowledged: number
  readonly lost: number
  /** The number of surplus copies in each topic that has any. */
  readonly duplicates: Readonly<Record<string, number>>
}

export interface Outcome {
  readonly controllerId: number
  readonly victimId: number
  readonly startedAt: number
  readonly healedAt: number
  /** The longest pause of each activity, such as "kafkajs consume". */
  readonly during: Readonly<Record<string, Pause>>
  readonly after: Readonly<Record<string, Pause>>
  /** The probe's longest pause during the fault, in the partitions that the sick node led before, and in the others. */
  readonly probe: { readonly led: Pause; readonly followed: Pause }
  readonly changes: MetadataChanges
  /** null if the records could not be read back. */
  readonly records: RecordCheck | null
  readonly notes: readonly string[]
  readonly doctor: string | null
}
