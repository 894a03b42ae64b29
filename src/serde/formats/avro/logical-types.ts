/** Recognizes the logical types of Avro, Kafka Connect and Debezium. */

import { excerpt, memberOf, textOf } from '../json-text.js'
import { DECIMAL_DIGITS_MAX } from '../readable/decimals.js'
import type { TimeType } from '../readable/times.js'
import { type AvroType, type Decimal, decimalType } from './types.js'

export interface DecimalType extends Decimal {
  readonly name: 'decimal'
  /** The exclusive upper bound for the magnitude of an unscaled value. */
  readonly limit: bigint
}

/**
 * A logical type. 'big-decimal' and Debezium's 'variable-decimal' store the scale in each value. 'opaque' is a numeric
 * type with invalid parameters; its bytes are shown as hexadecimal.
 */
export type LogicalType =
  | TimeType
  | DecimalType
  | { readonly name: 'big-decimal' | 'variable-decimal' | 'duration' | 'uuid' }
  | { readonly name: 'opaque'; readonly cause: string }

/** The time types, keyed by the Avro type and the `logicalType` or `connect.name`. */
const TIME_TYPES: Readonly<Record<string, TimeType>> = {
  'int date': { name: 'date', digits: 0 },
  'int time-millis': { name: 'time', digits: 3 },
  'long time-micros': { name: 'time', digits: 6 },
  'long timestamp-millis': { name: 'timestamp', digits: 3 },
  'long timestamp-micros': { name: 'timestamp', digits: 6 },
  'long timestamp-nanos': { name: 'timestamp', digits: 9 },
  'long local-timestamp-millis': { name: 'local-timestamp', digits: 3 },
  'long local-timestamp-micros': { name: 'local-timestamp', digits: 6 },
  'long local-timestamp-nanos': { name: 'local-timestamp', digits: 9 },
  'int org.apache.kafka.connect.data.Date': { name: 'date', digits: 0 },
  'int org.apache.kafka.connect.data.Time': { name: 'time', digits: 3 },
  'long org.apache.kafka.connect.data.Timestamp': { name: 'timestamp', digits: 3 },
  'int io.debezium.time.Date': { name: 'date', digits: 0 },
  'int io.debezium.time.Time': { name: 'time', digits: 3 },
  'long io.debezium.time.MicroTime': { name: 'time', digits: 6 },
  'long io.debezium.time.NanoTime': { name: 'time', digits: 9 },
  'long io.debezium.time.Timestamp': { name: 'local-timestamp', digits: 3 },
  'long io.debezium.time.MicroTimestamp': { name: 'local-timestamp', digits: 6 },
  'long io.debezium.time.NanoTimestamp': { name: 'local-timestamp', digits: 9 },
}

/** Returns the logical type of a type. As Avro requires, an unknown or unsuitable one is ignored. */
export function findLogicalType(type: AvroType): LogicalType | undefined {
  if (type.kind === 'union') return undefined
  const name = textOf(type.properties, 'logicalType')
  const connectName = textOf(type.properties, 'connect.name')
  switch (type.kind) {
    case 'string':
      return name === 'uuid' || connectName === 'io.debezium.data.Uuid' ? { name: 'uuid' } : undefined
    case 'bytes':
    case 'fixed': {
      const size = type.kind === 'fixed' ? type.size : undefined
      if (name === 'uuid' && size === 16) return { name }
      if (name === 'duration') return size === 12 ? { name } : opaque('a duration needs a fixed type of size 12')
      if (name === 'big-decimal') return size === undefined ? { name } : opaque('a big-decimal needs the type bytes')
      if (name === 'decimal') {
        const decimal = decimalType(type)
        return decimal === undefined ? opaque(describeInvalidDecimal(type.properties)) : convertible(decimal, size)
      }
      if (connectName !== 'org.apache.kafka.connect.data.Decimal' || size !== undefined) return undefined
      const scale = textOf(memberOf(type.properties, 'connect.parameters'), 'scale') ?? ''
      if (!/^\d+$/.test(scale)) return opaque('"connect.parameters" needs a "scale" in quotes, such as "2"')
      return convertible({ precision: DECIMAL_DIGITS_MAX, scale: Number(scale) })
    }
    case 'record': {
      if (connectName !== 'io.debezium.data.VariableScaleDecimal') return undefined
      const fields = [...type.fields.values()].map(field => `${field.type.kind} ${field.name}`)
      return fields.join() === 'int scale,bytes value' ? { name: 'variable-decimal' } : undefined
    }
    default:
      return TIME_TYPES[`${type.kind} ${name}`] ?? TIME_TYPES[`${type.kind} ${connectName}`]
  }
}

/** Describes each field that has `logicalType` beside its type. Avro accepts that, but ignores the attribute. */
export function findIgnoredLogicalTypes(root: AvroType): string[] {
  const found: string[] = []
  // The loop also visits the types that it adds.
  const types = new Set([root])
  for (const type of types) {
    if (type.kind === 'union') for (const branch of type.branches) types.add(branch)
    else if ('element' in type) types.add(type.element)
    if (type.kind !== 'record') continue
    for (const field of type.fields.values()) {
      types.add(field.type)
      const name = textOf(field.properties, 'logicalType')
      const branches = field.type.kind === 'union' ? field.type.branches : [field.type]
      const hasIt = (one: AvroType) => one.kind !== 'union' && textOf(one.properties, 'logicalType') === name
      if (name === undefined || branches.some(hasIt)) continue
      const attribute = `"logicalType": ${excerpt(name)}`
      const { kind } = branches.find(one => one.kind !== 'null') ?? field.type
      found.push(
        `Avro ignores ${attribute} of the field ${type.name}.${field.name}, because it is beside the type, so values ` +
          `are stored as plain ${kind}. Move it into the type: "type": {"type": "${kind}", ${attribute}, ...}`,
      )
    }
  }
  return found
}

function opaque(cause: string): LogicalType {
  return { name: 'opaque', cause }
}

function describeInvalidDecimal(properties: ReadonlyMap<string, unknown>): string {
  const quoted = ['precision', 'scale'].find(name => typeof properties.get(name) === 'string')
  return quoted === undefined
    ? 'a decimal needs an integer "precision" above 0 that fits its size, and an integer "scale" from 0 to that'
    : `"${quoted}" must be a number without quotes`
}

function convertible(decimal: Decimal, size = 0): LogicalType {
  if (Math.max(decimal.scale, size) > DECIMAL_DIGITS_MAX)
    return opaque(`its scale or size exceeds ${DECIMAL_DIGITS_MAX}`)
  const precision = Math.min(decimal.precision, DECIMAL_DIGITS_MAX)
  return { name: 'decimal', precision, scale: decimal.scale, limit: 10n ** BigInt(precision) }
}
