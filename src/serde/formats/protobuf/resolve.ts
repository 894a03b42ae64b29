/** Checks that a reader's message type gives the fields of a writer's type their meaning. */

import { ScalarType } from '@bufbuild/protobuf'
import { PairMap } from '../budget.js'
import { FormatError } from '../format.js'
import type { MessageField, MessageType, ProtoEnum } from './message-types.js'

const { BOOL, INT32, INT64, UINT32, UINT64, SINT32, SINT64, STRING, BYTES } = ScalarType

/** Maps a writer's type to the other types that read all its values unchanged. */
const WIDENINGS: Partial<Record<ScalarType, readonly ScalarType[]>> = {
  [BOOL]: [INT32, INT64, UINT32, UINT64],
  [INT32]: [INT64],
  [UINT32]: [INT64, UINT64],
  [SINT32]: [SINT64],
  [STRING]: [BYTES],
  [BYTES]: [STRING],
}

/**
 * Throws FormatError if the reader would show a value wrongly. Protobuf matches fields by number, so they may be added,
 * removed and renamed. But a name that has moved to another number would get the value of another field. The
 * same holds for the values of an enum.
 */
export function expectReadable(reader: MessageType, writer: MessageType): void {
  const seen = new PairMap<MessageType, true>()
  const pairs = [[reader, writer] as const]
  for (const [reading, written] of pairs) {
    if (seen.get(reading, written)) continue
    seen.set(reading, written, true)
    for (const field of written.fields) {
      const target = reading.byNumber.get(field.number)
      if (target === undefined) continue
      const problem = findProblem(target, field, reading, written)
      if (problem !== null) {
        throw new FormatError(`The reader's schema does not match at ${reading.name}.${target.name}: ${problem}`)
      }
      if (target.message && field.message) pairs.push([reading.all.of(target.message), written.all.of(field.message)])
    }
  }
}

function findProblem(target: MessageField, field: MessageField, reader: MessageType, writer: MessageType) {
  const hasName = (type: MessageType, name: string) => type.byName.get(name)?.name === name
  if (target.name !== field.name && (hasName(reader, field.name) || hasName(writer, target.name))) {
    return `the record has ${field.name} as field ${field.number}`
  }
  const isWidened = field.scalar !== undefined && WIDENINGS[field.scalar]?.includes(target.scalar!)
  const keepsItems = target.kind === field.kind || (field.kind === 'single' && target.kind === 'list')
  const isReadable = (target.scalar === field.scalar || isWidened) && keepsItems && target.mapKey === field.mapKey
  if (!isReadable) return `the record has another type as field ${field.number}`
  return target.enumType && field.enumType ? findMovedValue(target.enumType, field.enumType) : null
}

function findMovedValue(reader: ProtoEnum, writer: ProtoEnum): string | null {
  for (const [number, name] of writer.names) {
    const shown = reader.names.get(number)
    if (shown === undefined) continue
    const hasMoved = (reader.numbers.get(name) ?? number) !== number || (writer.numbers.get(shown) ?? number) !== number
    if (hasMoved) return `the record's enum has ${name} as value ${number}`
  }
  return null
}
