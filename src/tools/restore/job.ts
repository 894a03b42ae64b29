import type { Client } from '../../kafka-client/client.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { JobClock } from '../transfer/clock.js'
import type { TopicSelection } from '../transfer/source/selection.js'
import type { TransferChoices } from '../transfer/topic-options.js'

export interface TopicRestoreJob extends TransferChoices {
  readonly client: Client
  readonly store: ObjectStore
  readonly clock: JobClock
  /** The topics to restore. There is at least one name or pattern. */
  readonly selection: TopicSelection
  /** Another name for the only selected topic. */
  readonly as: string | null
  /** The backup's full id or sequence number. */
  readonly backup: string | null
  /** The point in time to restore, and the text that the user gave for it, such as 2h. */
  readonly at: { readonly timeMs: number; readonly text: string } | null
  readonly restoresGroups: boolean
  readonly restoresSchemas: boolean
  /** Whether to wait until the user deletes the topics that have the wanted names, instead of refusing. */
  readonly waitsForDeletion: boolean
  /** The most bytes to send to the cluster per second, or Infinity. */
  readonly bytesPerSecond: number
  readonly signal: AbortSignal
  onProgress(progress: RestoreProgress): void
  /** Asks the user to delete a topic. It is called again if a client was first to create the topic anew. */
  onObstacle(topic: string): void
}

export type RestoreProgress =
  | { readonly step: 'search'; readonly backups: number }
  | { readonly step: 'schemas' | 'records'; readonly bytes: number; readonly totalBytes: number }
