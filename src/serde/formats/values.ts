/** The content of a payload with the types of its schema, which JSON text does not keep. Filters compare these. */

/** The number `unscaled / 10 ** scale`. */
export class ExactDecimal {
  readonly unscaled: bigint
  readonly scale: number

  constructor(unscaled: bigint, scale: number) {
    this.unscaled = unscaled
    this.scale = scale
  }
}

/** A point in time. A timestamp without a zone counts as UTC. */
export class Instant {
  /** Nanoseconds since 1970. */
  readonly nanos: bigint

  constructor(nanos: bigint) {
    this.nanos = nanos
  }
}

/**
 * A value has the names and the nesting of the JSON that `decode` prints. Integers of all sizes are bigints, and only
 * `float` and `double` are numbers. Dates, times of day, UUIDs and the symbols of enums are the texts that people see.
 * A Protobuf field that is not set is null, although the JSON leaves it out.
 */
export type Value =
  | null
  | boolean
  | string
  | bigint
  | number
  | ExactDecimal
  | Instant
  | Uint8Array
  | Value[]
  | Map<string, Value>

export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Inserts the hyphens into the 32 hexadecimal digits of a UUID. */
export function formatUuid(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
