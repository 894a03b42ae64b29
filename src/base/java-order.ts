/**
 * Reproduces Java's hashes and collection iteration orders where Kafka clients can observe them. A hash determines a
 * key's coordinator partition. Kafka's responses list groups, topics and partitions in hash map order. That order has
 * no meaning, but matching it lets us compare our responses with Kafka's.
 */

/** Computes Java's `String.hashCode`, a signed 32-bit hash of the UTF-16 code units. */
export function javaHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/** Maps a key to an internal topic's partition: `abs(hash) % partitions`. As in Kafka, `abs(INT_MIN)` is 0. */
export function partitionOf(key: string, partitions: number): number {
  const hash = javaHash(key)
  return (hash === -2147483648 ? 0 : Math.abs(hash)) % partitions
}

/** The hash of a topic and partition (Kafka's TopicPartition). */
export function topicPartitionHash(topic: string, partition: number): number {
  return partitionHash(javaHash(topic), partition)
}

/** Like `topicPartitionHash`, but takes the precomputed hash of the topic name. */
export function partitionHash(topicHash: number, partition: number): number {
  return (Math.imul(31, (31 + partition) | 0) + topicHash) | 0
}

const BASE64_URL = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
let digitValues: Int8Array | undefined

/** Computes Kafka's `Uuid.hashCode` for a base64 id: the XOR of its four 32-bit words. */
export function uuidHash(id: string): number {
  digitValues ??= Int8Array.from({ length: 128 }, (_, code) => BASE64_URL.indexOf(String.fromCharCode(code)))
  let hash = 0
  for (let i = 0; i < id.length; i++) hash = ((hash << 6) | (hash >>> 26)) ^ digitValues[id.charCodeAt(i)]!
  // The last digit ends with four bits of padding.
  return (hash >>> 4) | (hash << 28)
}

/** Compares like Kafka's `Uuid.compareTo`, which treats a UUID as two signed 64-bit halves. */
export function compareUuids(a: string, b: string): number {
  const [left, right] = [a, b].map(id =>
    Buffer.from(id, 'base64url').map((byte, i) => (i % 8 === 0 ? byte ^ 128 : byte)),
  )
  return Buffer.compare(left!, right!)
}

/** Mixes the high bits of a hash into its low bits, as Java's HashMap does. */
export function spread(hash: number): number {
  return hash ^ (hash >>> 16)
}

function inSlotOrder<T>(items: readonly T[], slotOf: (item: T) => number, latestFirst: boolean): T[] {
  const ranked = latestFirst ? [...items].reverse() : items
  // Each key holds a slot and a rank within it. A typed array sorts several times faster than a comparison function.
  const { length } = items
  const keys = new Float64Array(length)
  for (let rank = 0; rank < length; rank++) keys[rank] = slotOf(ranked[rank]!) * length + rank
  keys.sort()
  return ranked.map((_, position) => ranked[keys[position]! % length]!)
}

/** The number of slots of a HashMap after `size` items were added. */
export function hashMapCapacity(size: number): number {
  let capacity = 16
  while (size > capacity * 0.75) capacity *= 2
  return capacity
}

/** Returns the bucket index of a hash in a Java HashMap. Java iterates in bucket order. */
export function hashMapSlot(hash: number, capacity: number): number {
  return spread(hash) & (capacity - 1)
}

/** The iteration order of a HashMap to which `items` were added in this order. */
export function hashMapOrder<T>(items: readonly T[], hashOf: (item: T) => number): T[] {
  const capacity = hashMapCapacity(items.length)
  return inSlotOrder(items, item => hashMapSlot(hashOf(item), capacity), false)
}

/** The iteration order of a HashSet that was created from a collection. It is sized like a ConcurrentHashMap. */
export function hashSetOrder<T>(items: readonly T[], hashOf: (item: T) => number): T[] {
  return concurrentMapOrder(items, hashOf)
}

/** The iteration order of a ConcurrentHashMap, which resizes one element earlier than a HashMap. */
export function concurrentMapOrder<T>(items: readonly T[], hashOf: (item: T) => number): T[] {
  let capacity = 16
  while (items.length >= capacity * 0.75) capacity *= 2
  return inSlotOrder(items, item => spread(hashOf(item)) & (capacity - 1), false)
}

/** The upper 32 bits of the 64-bit product of `hash` and 0x9e3779b97f4a7c15. */
function fibonacciHash(hash: number): number {
  const carry = Math.floor((hash * 0x7f4a + Math.floor((hash * 0x7c15) / 0x10000)) / 0x10000)
  return (Math.imul(hash, 0x9e3779b9) + carry) | 0
}

/**
 * The iteration order of Kafka's TimelineHashMap. The high bits of a Fibonacci hash select the slot, and the latest
 * item of a slot comes first. The map never shrinks: `sizeMax` is its largest size so far.
 */
export function timelineMapOrder<T>(
  items: readonly T[],
  hashOf: (item: T) => number,
  sizeMax: number = items.length,
): T[] {
  let bits = 1
  while (Math.max(items.length, sizeMax) * 0.75 > 2 ** bits) bits++
  return inSlotOrder(items, item => fibonacciHash(hashOf(item)) >>> (32 - bits), true)
}
