/** Typed values that filters compare. Unlike JSON text, they keep schema types such as decimals and timestamps. */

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
 * A decoded value, with the same field names and nesting as the JSON that `decode` prints. All integers are bigints;
 * only `float` and `double` are numbers. Dates, times of day, UUIDs and enum symbols are strings in their display form.
 * An unset Protobuf field is null, although the JSON omits it.
 */
export type Value =
  null | boolean | string | bigint | number | ExactDecimal | Instant | Uint8Array | Value[] | Map<string, Value>

export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Inserts the hyphens into the 32 hexadecimal digits of a UUID. */
export function formatUuid(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
