import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import type { Reader } from '#protocol/reader.js'
import type { DecodedFields, Fields, Message } from '#protocol/schema.js'
import { prefixedBytes, readerOf } from '../record-codec.js'
import type { ModernGroupType } from './group-rules.js'
import type { GroupRecord } from './records.js'

/** The schemas of key and value for each kind of record. Every key has a `groupId`. */
type Schemas = Readonly<Record<string, readonly [key: Message<Fields>, value: Message<Fields>]>>

/** A decoded record of a consumer, share or streams group. A null value is a tombstone. */
export interface TableContent {
  readonly type: ModernGroupType
  readonly groupId: string
  readonly kind: string
  readonly key: object
  readonly value: object | null
}

/** The type of the decoded records of a `RecordTable`: a union that `kind` discriminates. */
export type TableRecord<Table extends { readonly schemas: Schemas }> = {
  [Kind in keyof Table['schemas'] & string]: Pick<TableContent, 'type' | 'groupId'> & {
    readonly kind: Kind
    readonly key: DecodedFields<Table['schemas'][Kind][0]['fields']>
    readonly value: DecodedFields<Table['schemas'][Kind][1]['fields']> | null
  }
}[keyof Table['schemas'] & string]

/** Writes and reads the records of one type of group. */
export class RecordTable<const S extends Schemas> {
  readonly #type: ModernGroupType
  readonly schemas: S

  constructor(type: ModernGroupType, schemas: S) {
    this.#type = type
    this.schemas = schemas
  }

  record<Kind extends keyof S & string>(
    kind: Kind,
    key: DecodedFields<S[Kind][0]['fields']> & { readonly groupId: string },
    value: DecodedFields<S[Kind][1]['fields']> | null,
  ): GroupRecord {
    const [keySchema, valueSchema] = this.schemas[kind]!
    return {
      key: prefixedBytes(keySchema, 0, keySchema.key, key as never),
      value: value === null ? null : prefixedBytes(valueSchema, 0, 0, value as never),
      content: { type: this.#type, groupId: key.groupId, kind, key, value },
    }
  }

  /** The tombstones that delete a member. Keep their order: Kafka fails to load a log with any other order. */
  memberTombstones(groupId: string, memberId: string): GroupRecord[] {
    return ['current', 'target', 'member'].map(kind => this.record(kind, { groupId, memberId } as never, null))
  }

  /** Decodes a record, or returns null if its type is not in this table. Byte fields are views of `bytes`. */
  read(recordType: number, reader: Reader, bytes: Uint8Array | null): TableContent | null {
    for (const kind in this.schemas) {
      const [keySchema, valueSchema] = this.schemas[kind]!
      if (keySchema.key !== recordType) continue
      const key = messageCodec(keySchema, 0).read(reader)
      const value = bytes === null ? null : readValue(valueSchema, bytes)
      return { type: this.#type, groupId: key.groupId as string, kind, key, value }
    }
    return null
  }
}

/** Reads the value of a record. Throws ProtocolError for an unknown version. */
export function readValue<F extends Fields>(message: Message<F>, bytes: Uint8Array): DecodedFields<F> {
  const reader = readerOf(bytes)
  const version = reader.int16()
  const { from, to } = message.versions
  if (version < from || version > to) {
    throw new ProtocolError(`${message.name} has version ${version}; supported are ${from} to ${to}`)
  }
  return messageCodec(message, version).read(reader)
}
