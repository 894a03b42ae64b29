import { createHash } from 'node:crypto'

const HASH_WORDS = 4
/** Memory per key: its hash and its offset. */
const SLOT_BYTES = HASH_WORDS * 4 + 8
const SLOTS_FIRST = 1024
/** Some slots must stay empty, because the search for an unknown key ends only at an empty slot. */
const LOAD_FACTOR_MAX = 0.99
/** Marks an empty slot. Slots store offset + 1, so that newly allocated, zeroed memory is empty. */
const EMPTY = 0
/** How many slots one step of `grow` moves. */
const SLOTS_PER_STEP = 16_384

/**
 * Stores the last offset of each key in limited memory. Keys are identified by 128 bits of a cryptographic hash. Memory
 * grows with the number of keys.
 */
export class OffsetMap {
  /** The offset up to which all records are in the map; -1 if the map is empty. */
  latestOffset = -1
  readonly #slotsMax: number
  readonly #keysMax: number
  #hashes = new Uint32Array(SLOTS_FIRST * HASH_WORDS)
  #offsets = new Float64Array(SLOTS_FIRST)
  #count = 0
  readonly #algorithm = hashAlgorithm()

  /** `bytesMax` limits the map's memory. `loadFactor` is the fraction of its slots that may be filled. */
  constructor(bytesMax: number, loadFactor: number) {
    this.#slotsMax = Math.max(SLOTS_FIRST, Math.floor(bytesMax / SLOT_BYTES))
    // The map must hold at least one key, or compaction would repeat the same round forever.
    this.#keysMax = Math.max(1, Math.floor(this.#slotsMax * Math.min(loadFactor, LOAD_FACTOR_MAX)))
  }

  get isFull(): boolean {
    return this.#count >= this.#keysMax
  }

  /** Whether the next `put` would resize the map. To avoid that long pause, run the steps of `grow` first. */
  get mustGrow(): boolean {
    return this.#count >= this.#offsets.length * 0.7 && this.#offsets.length < this.#slotsMax
  }

  put(key: Uint8Array, offset: number): void {
    if (this.mustGrow) for (const _ of this.grow());
    const hash = this.#hash(key)
    const slot = this.#slotOf(this.#hashes, this.#offsets, hash, 0)
    if (this.#offsets[slot] === EMPTY) {
      this.#hashes.set(hash, slot * HASH_WORDS)
      this.#count++
    }
    this.#offsets[slot] = offset + 1
  }

  /** The last offset of a key, -1 if it is unknown. */
  get(key: Uint8Array): number {
    return this.#offsets[this.#slotOf(this.#hashes, this.#offsets, this.#hash(key), 0)]! - 1
  }

  #hash(key: Uint8Array): Uint32Array {
    const digest = createHash(this.#algorithm).update(key).digest()
    return new Uint32Array([
      digest.readUInt32LE(0),
      digest.readUInt32LE(4),
      digest.readUInt32LE(8),
      digest.readUInt32LE(12),
    ])
  }

  /** Finds the slot that holds the hash `hash[at, at + 4)`, or else the empty slot where it belongs. */
  #slotOf(hashes: Uint32Array, offsets: Float64Array, hash: Uint32Array, at: number): number {
    const slots = offsets.length
    for (let slot = hash[at]! % slots; ; slot = slot + 1 === slots ? 0 : slot + 1) {
      if (offsets[slot] === EMPTY) return slot
      const own = slot * HASH_WORDS
      if (
        hashes[own] === hash[at] &&
        hashes[own + 1] === hash[at + 1] &&
        hashes[own + 2] === hash[at + 2] &&
        hashes[own + 3] === hash[at + 3]
      ) {
        return slot
      }
    }
  }

  /** Doubles the capacity, yielding every few milliseconds. Do not call `put` until it has finished. */
  *grow(): Generator<void, void, void> {
    const slots = Math.min(this.#slotsMax, this.#offsets.length * 2)
    const hashes = new Uint32Array(slots * HASH_WORDS)
    const offsets = new Float64Array(slots)
    for (let old = 0; old < this.#offsets.length; old++) {
      if (old % SLOTS_PER_STEP === SLOTS_PER_STEP - 1) yield
      const offset = this.#offsets[old]!
      if (offset === EMPTY) continue
      const slot = this.#slotOf(hashes, offsets, this.#hashes, old * HASH_WORDS)
      for (let word = 0; word < HASH_WORDS; word++)
        hashes[slot * HASH_WORDS + word] = this.#hashes[old * HASH_WORDS + word]!
      offsets[slot] = offset
    }
    this.#hashes = hashes
    this.#offsets = offsets
  }
}

/** Chooses MD5, which is faster, or SHA-256 on systems that forbid MD5. */
function hashAlgorithm(): string {
  try {
    createHash('md5')
    return 'md5'
  } catch {
    return 'sha256'
  }
}
