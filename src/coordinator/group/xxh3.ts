/** The 64-bit hash XXH3 with seed 0 and the default secret. */
import { strict as assert } from 'node:assert'

const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
  'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
  '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e'
const PRIME32 = 0x9e3779b1n
const PRIME64 = 0x9e3779b185ebca87n
const MIXER = 0x9fb21c651e98df25n
const STRIPE_BYTES = 64
const STRIPES_PER_BLOCK = 16

let secretBytes: Buffer | undefined

const secret = (at: number) => (secretBytes ??= Buffer.from(SECRET_HEX, 'hex')).readBigUInt64LE(at)
const wrap = (value: bigint) => BigInt.asUintN(64, value)
const rotate = (value: bigint, bits: bigint) => wrap(value << bits) | (value >> (64n - bits))
const shiftMix = (value: bigint, bits: bigint) => value ^ (value >> bits)
const fold = (a: bigint, b: bigint) => wrap(shiftMix(a * b, 64n))
const avalanche = (sum: bigint) => shiftMix(wrap(shiftMix(wrap(sum), 37n) * 0x165667919e3779f9n), 32n)

/** Hashes an input, which must have at least 4 bytes. The result is signed, as in Java. */
export function xxh3(input: Buffer): bigint {
  const { length } = input
  assert(length >= 4)
  const hash = length <= 8 ? hashUpTo8 : length <= 16 ? hashUpTo16 : length <= 240 ? hashUpTo240 : hashLong
  return BigInt.asIntN(64, hash(input, length))
}

function hashUpTo8(input: Buffer, length: number): bigint {
  const word = (BigInt(input.readUInt32LE(0)) << 32n) + BigInt(input.readUInt32LE(length - 4))
  const keyed = word ^ secret(8) ^ secret(16)
  const mixed = wrap((keyed ^ rotate(keyed, 49n) ^ rotate(keyed, 24n)) * MIXER)
  return shiftMix(wrap((mixed ^ ((mixed >> 35n) + BigInt(length))) * MIXER), 28n)
}

function hashUpTo16(input: Buffer, length: number): bigint {
  const low = input.readBigUInt64LE(0) ^ secret(24) ^ secret(32)
  const high = input.readBigUInt64LE(length - 8) ^ secret(40) ^ secret(48)
  const swapped = Buffer.alloc(8)
  swapped.writeBigUInt64BE(low)
  return avalanche(BigInt(length) + swapped.readBigUInt64LE() + high + fold(low, high))
}

function hashUpTo240(input: Buffer, length: number): bigint {
  const mix = (at: number, key: number) =>
    fold(input.readBigUInt64LE(at) ^ secret(key), input.readBigUInt64LE(at + 8) ^ secret(key + 8))
  let sum = BigInt(length) * PRIME64
  if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16) sum += mix(at, 2 * at) + mix(length - 16 - at, 2 * at + 16)
    return avalanche(sum)
  }
  for (let at = 0; at < 128; at += 16) sum += mix(at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= length; at += 16) sum += mix(at, at - 125)
  return avalanche(sum + mix(length - 16, 119))
}

function hashLong(input: Buffer, length: number): bigint {
  const lanes = BigUint64Array.of(
    0xc2b2ae3dn,
    PRIME64,
    0xc2b2ae3d27d4eb4fn,
    0x165667b19e3779f9n,
    0x85ebca77c2b2ae63n,
    0x85ebca77n,
    0x27d4eb2f165667c5n,
    PRIME32,
  )

  const addStripe = (at: number, key: number) => {
    for (let lane = 0; lane < 8; lane++) {
      const word = input.readBigUInt64LE(at + 8 * lane)
      const keyed = word ^ secret(key + 8 * lane)
      lanes[lane ^ 1]! += word
      lanes[lane]! += (keyed & 0xffffffffn) * (keyed >> 32n)
    }
  }

  for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < length; stripe++) {
    addStripe(stripe * STRIPE_BYTES, 8 * (stripe % STRIPES_PER_BLOCK))
    if ((stripe + 1) % STRIPES_PER_BLOCK !== 0) continue
    for (let lane = 0; lane < 8; lane++) lanes[lane] = (shiftMix(lanes[lane]!, 47n) ^ secret(128 + 8 * lane)) * PRIME32
  }
  addStripe(length - STRIPE_BYTES, 121)

  let sum = BigInt(length) * PRIME64
  for (let lane = 0; lane < 8; lane += 2) {
    sum += fold(lanes[lane]! ^ secret(11 + 8 * lane), lanes[lane + 1]! ^ secret(19 + 8 * lane))
  }
  return avalanche(sum)
}
