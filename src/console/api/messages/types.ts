/** What the routes for messages and the page send each other. */

/** How to read bytes. 'auto' tries a schema, JSON, text and bytes in this order. */
export type Decoding = 'auto' | 'schema' | 'json' | 'text' | 'bytes'
export type Direction = 'older' | 'newer'
export type Part = 'key' | 'value'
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
}

export interface Content {
  readonly format: 'json' | 'text' | 'bytes' | 'AVRO' | 'JSON' | 'PROTOBUF'
  /** Hexadecimal for 'bytes', JSON for a schema. */
  readonly text: string
  /** The size of the stored bytes. */
  readonly size: number
  /** `text` is only the beginning. */
  readonly isCut?: boolean | undefined
  readonly schemaId?: number | undefined
  /** The name of the Protobuf message. */
  readonly message?: string | undefined
  /** Why the bytes are not shown in the format that was chosen or that they seem to have. */
  readonly problem?: string | undefined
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

/** A schema is given by `schemaId`, or as the latest version of `subject`. */
export interface ContentInput {
  readonly format: 'text' | 'json' | 'hex' | 'base64' | 'schema'
  readonly text: string
  readonly subject?: string | undefined
  readonly schemaId?: number | undefined
  readonly message?: string | undefined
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
