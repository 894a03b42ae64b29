/**
 * Java's `long`, for values that a client chooses and that must come back unchanged, such as a timestamp in
 * nanoseconds. Indexes and comparisons use `Number(value)` instead: rounding keeps the order, except for new ties.
 */

/** A number if the value is a safe integer, and otherwise a bigint. So `===`, `<` and `>` work on any two of them. */
export type Long = number | bigint

export const LONG_MAX = 2n ** 63n - 1n

/** Wraps around beyond 64 bits, as Java does. */
export function toLong(value: bigint): Long {
  const wrapped = BigInt.asIntN(64, value)
  return Number.isSafeInteger(Number(wrapped)) ? Number(wrapped) : wrapped
}

/** Converts a whole number to 64 bits. Long.MAX_VALUE is rounded to 2^63 as a number, which must not wrap around. */
export function toInt64(value: Long): bigint {
  return value > LONG_MAX ? LONG_MAX : BigInt(value)
}

/** Returns the nearest safe integer. */
export function clampLong(value: Long): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER))
}

export function addLongs(left: Long, right: Long): Long {
  if (typeof left === 'number' && typeof right === 'number' && Number.isSafeInteger(left + right)) return left + right
  return toLong(BigInt(left) + BigInt(right))
}

export function maxLong(left: Long, right: Long): Long {
  return right > left ? right : left
}

/** Decodes the 64 bits of a zigzag varlong. */
export function fromZigzag(raw: bigint): Long {
  return toLong((BigInt.asUintN(64, raw) >> 1n) ^ -(raw & 1n))
}

/** A record's timestamp as a number, which is rounded beyond 2^53. Only then is there an `exactTimestamp`. */
export interface Timestamped {
  readonly timestamp: number
  readonly exactTimestamp?: bigint | undefined
}

/** Returns a number above `value`. Beyond 2^53, adding 1 would not change it. */
export function nextAbove(value: number): number {
  return value + Math.max(1, Math.floor(value * Number.EPSILON))
}
