/** The JSON that the message routes and the page exchange. */

import type { Content, ContentInput, Decoding, Part } from '../../../../serde/types.js'

export type { Content, ContentInput, Decoding, Part }
export type Direction = 'older' | 'newer'
export type SearchScope = 'all' | Part | 'headers'

/** A position between messages: for each partition, the first offset above that position, or null if unknown. */
export type Cursor = readonly (number | null)[]

export interface Decodings {
  readonly keyAs?: Decoding | undefined
  readonly valueAs?: Decoding | undefined
}

/** A scan starts at `cursor`, `timeMs` or `offset`. The default is the log end, or the log start for 'newer'. */
export interface ScanRequest extends Decodings {
  readonly direction?: Direction | undefined
  readonly cursor?: Cursor | undefined
  readonly timeMs?: number | undefined
  readonly offset?: number | undefined
  /** The lowest offset to read in each partition. */
  readonly since?: Cursor | undefined
  readonly partitions?: readonly number[] | undefined
  readonly limit?: number | undefined
  readonly search?: string | undefined
  readonly scope?: SearchScope | undefined
  /** A condition in the filter language. A message must match both this and `search`. */
  readonly filter?: string | undefined
  /** The paths of at most 20 fields, such as `value.customer.id` or `headers.source`, for `MessageRow.fields`. */
  readonly columns?: readonly string[] | undefined
  /** Includes the records of aborted and open transactions. */
  readonly uncommitted?: boolean | undefined
}

/** The result of one scan request. While `ahead` is not 0, the caller can get more by passing `to` as the cursor. */
export interface ScanStep {
  /** Changes when the topic is deleted and created again, which makes all earlier cursors invalid. */
  readonly topicId: string
  /** The log start offsets. Null for a partition that is unavailable or was not requested. */
  readonly starts: Cursor
  /** Newest first for the direction 'older', oldest first for 'newer'. */
  readonly messages: readonly MessageRow[]
  readonly from: Cursor
  readonly to: Cursor
  /** This request covered `scanned` offsets. In scan order, `behind` offsets precede them and `ahead` follow. */
  readonly behind: number
  readonly scanned: number
  readonly ahead: number
  /** The number of offsets that were excluded because they are at or above the last stable offset. */
  readonly heldBack: number
  readonly unavailable: readonly { readonly partition: number; readonly reason: string }[]
  /** The error that prevented decoding a message with its schema. Its raw bytes were searched instead. */
  readonly searchProblem?: string
  /** The number of messages omitted because the filter could not be evaluated, and the first error. */
  readonly undecided?: { readonly count: number; readonly reason: string }
  /** The field paths found in these messages. The page offers them as columns. */
  readonly paths?: readonly string[]
}

export interface Position {
  readonly partition: number
  readonly offset: number
}

export interface MessageRow extends Position {
  readonly timestamp: number
  readonly key: Content | null
  readonly value: Content | null
  readonly headerCount: number
  /** The value of each requested column as JSON, truncated if long. Null if the message lacks that field. */
  readonly fields?: readonly (string | null)[]
  /** The outcome of the message's transaction. 'pending' if the message is at or above the last stable offset. */
  readonly transaction?: 'committed' | 'aborted' | 'pending'
  /** Why a batch cannot be read. If set, this row is a placeholder for that whole batch. */
  readonly problem?: string
}

/** Content with what an edit needs to keep its other bytes: see stored-form.ts. */
export interface EditableContent extends Content {
  /** The exact text of JSON or text, if it differs from `text`. */
  readonly exact?: string
  /** Set for Avro and Protobuf if encoding `text` gives other bytes than the stored ones. */
  readonly isForeign?: boolean
}

export interface EditedInput extends ContentInput {
  /** Whether `text` is an exact text, which is written without removing its BOM, escapes or white space. */
  readonly isExact?: boolean | undefined
}

export interface MessageDetails extends MessageRow {
  readonly key: EditableContent | null
  readonly value: EditableContent | null
  readonly headers: readonly { readonly name: string; readonly value: EditableContent | null }[]
  /** True if the key, the value and all headers are included in full. */
  readonly isComplete: boolean
  readonly compression: string
  readonly timestampType: string
}

/** A message to produce. When resending, an omitted key, value or header list is copied from `source`. */
export interface ProduceRequest {
  /** The message to resend. `timestamp` must match the stored record's, because a recreated topic reuses offsets. */
  readonly source?: (Position & { readonly topic: string; readonly timestamp?: number | undefined }) | undefined
  readonly partition?: number | undefined
  readonly key?: EditedInput | null | undefined
  readonly value?: EditedInput | null | undefined
  readonly headers?: readonly { readonly name: string; readonly value: EditedInput | null }[] | undefined
  /** Allows writing to an internal topic. The page sets it when it has shown its warning. */
  readonly force?: boolean | undefined
}

export interface ProduceResult extends Position {
  /** Present if the requested partition does not fit the key, or if the key's partition is a guess. */
  readonly warning?: string
}

export type ExportFormat = 'jsonl' | 'csv'

/** Exports all results of a search, ignoring `limit`. For CSV, `columns` replaces the default columns. */
export interface ExportRequest extends ScanRequest {
  readonly format: ExportFormat
}

export interface ExportCounts {
  /** `scanned` counts the offsets processed. `deleted` counts those that retention removed before they were read. */
  readonly scanned: number
  readonly deleted: number
  /** The number of messages in the file. */
  readonly written: number
  readonly undecided?: ScanStep['undecided']
  /** The first error that prevented decoding a message with its schema. */
  readonly problem?: string | undefined
}

export interface ExportPiece {
  readonly bytes: Uint8Array
  readonly counts: ExportCounts
}

export interface ExportProgress extends ExportCounts {
  readonly state: 'waiting' | 'running' | 'done' | 'failed'
  /** `total` counts the offsets to scan. `heldBack` counts the offsets excluded because of open transactions. */
  readonly total: number
  readonly heldBack: number
  readonly bytes: number
  readonly error?: string | undefined
}

export type InputChoice = Omit<ContentInput, 'text'>

export interface TopicFormats extends Readonly<Record<Part, InputChoice>> {
  /** Why the console could not determine whether the topic has schemas. */
  readonly problem?: string | undefined
  /** Set if the topic has the state of the cluster, the schema registry or a mirror. */
  readonly isInternal?: boolean
}

export interface TemplateRequest {
  readonly subject: string
  /** The schema to generate an example for. Defaults to the subject's latest version. */
  readonly schemaId?: number | undefined
  readonly message?: string | undefined
}

export interface SchemaTemplate {
  readonly type: 'AVRO' | 'JSON' | 'PROTOBUF'
  readonly schemaId: number
  /** The names of the message types in a Protobuf schema. The user picks one when producing. */
  readonly messages: readonly string[]
  /** JSON with an example value in each field. Null if no example can be generated for the schema. */
  readonly template: string | null
}
