/** What the routes for messages and the page send each other. */

import type { Content, ContentInput, Decoding, Part } from '../../../../serde/types.js'

export type { Content, ContentInput, Decoding, Part }
export type Direction = 'older' | 'newer'
export type SearchScope = 'all' | Part | 'headers'

/** For each partition, the offset that follows a boundary between messages. Null if it is not known. */
export type Cursor = readonly (number | null)[]

export interface Decodings {
  readonly keyAs?: Decoding | undefined
  readonly valueAs?: Decoding | undefined
}

/** Starts at `cursor`, `timeMs` or `offset`. Without them, at the end from which `direction` covers everything. */
export interface ScanRequest extends Decodings {
  readonly direction?: Direction | undefined
  readonly cursor?: Cursor | undefined
  readonly timeMs?: number | undefined
  readonly offset?: number | undefined
  /** Leaves out the messages before this boundary. */
  readonly since?: Cursor | undefined
  readonly partitions?: readonly number[] | undefined
  readonly limit?: number | undefined
  readonly search?: string | undefined
  readonly scope?: SearchScope | undefined
  /** A condition in the filter language. A message must match both this and `search`. */
  readonly filter?: string | undefined
  /** The paths of at most 20 fields, such as `value.customer.id` or `headers.source`, for `Message.fields`. */
  readonly columns?: readonly string[] | undefined
  /** Includes the records of aborted and open transactions. */
  readonly uncommitted?: boolean | undefined
}

/** One bounded step. While it has fewer messages than wanted and `ahead` is not 0, the caller continues at `to`. */
export interface ScanStep {
  /** In the order of the direction. */
  readonly messages: readonly Message[]
  readonly from: Cursor
  readonly to: Cursor
  /** The number of offsets on the other side of `from`, between `from` and `to`, and beyond `to`. */
  readonly behind: number
  readonly scanned: number
  readonly ahead: number
  /** The number of offsets that open transactions hide. */
  readonly heldBack: number
  readonly unavailable: readonly { readonly partition: number; readonly reason: string }[]
  /** Why the search had to use the raw bytes of a message that seems to have a schema. */
  readonly searchProblem?: string
  /** For how many messages of this step the filter could not be evaluated, and the first reason. They do not match. */
  readonly undecided?: { readonly count: number; readonly reason: string }
  /** The paths of the fields that the messages of this step have, from which the user can choose columns. */
  readonly paths?: readonly string[]
}

export interface Position {
  readonly partition: number
  readonly offset: number
}

export interface Message extends Position {
  readonly timestamp: number
  readonly key: Content | null
  readonly value: Content | null
  readonly headerCount: number
  /** For each of the `columns`, the beginning of the field as JSON. Null if the message has no such field. */
  readonly fields?: readonly (string | null)[]
  /** 'pending': at or after the start of the oldest open transaction, where brokers do not tell the outcome. */
  readonly transaction?: 'committed' | 'aborted' | 'pending'
  /** Set if this entry stands for a whole batch that cannot be read. */
  readonly problem?: string
}

export interface MessageDetails extends Message {
  readonly headers: readonly { readonly name: string; readonly value: Content | null }[]
  /** Nothing is cut or left out. */
  readonly isComplete: boolean
  readonly compression: string
  readonly timestampType: string
}

/** A part that is left out is null, or has the exact bytes of `source`. */
export interface ProduceRequest {
  /** `timestamp` is that of the message which the user saw. A topic that is created again reuses its offsets. */
  readonly source?: (Position & { readonly topic: string; readonly timestamp?: number | undefined }) | undefined
  readonly partition?: number | undefined
  readonly key?: ContentInput | null | undefined
  readonly value?: ContentInput | null | undefined
  readonly headers?: readonly { readonly name: string; readonly value: ContentInput | null }[] | undefined
}

export type ExportFormat = 'jsonl' | 'csv'

/** All results of a search, whatever its `limit`. For CSV, `columns` replace the default ones. */
export interface ExportRequest extends ScanRequest {
  readonly format: ExportFormat
}

export interface ExportCounts {
  /** The number of offsets that were passed, and of those that retention removed before they were read. */
  readonly scanned: number
  readonly deleted: number
  /** The number of messages in the file. */
  readonly written: number
  readonly undecided?: ScanStep['undecided']
  /** The first reason why a message that seems to have a schema was written or searched without it. */
  readonly problem?: string | undefined
}

export interface ExportPiece {
  readonly bytes: Uint8Array
  readonly counts: ExportCounts
}

export interface ExportProgress extends ExportCounts {
  readonly state: 'waiting' | 'running' | 'done' | 'failed'
  /** The number of offsets to scan, and of those that open transactions hide. */
  readonly total: number
  readonly heldBack: number
  readonly bytes: number
  readonly error?: string | undefined
}
