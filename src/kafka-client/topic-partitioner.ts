/**
 * Chooses the partition of a key as the topic's own records show. The commands, the console and the test API all write
 * through this class. A key in two partitions loses its order, and compaction keeps both of its values.
 *
 * 1. If a known partitioner explains the stored keys, it decides. Java's is preferred, so it serves an empty topic.
 * 2. Otherwise a key stays in the partition that has it.
 * 3. Otherwise nothing is known. The key is refused where a wrong guess would do harm, and else placed as by Java.
 */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { asBuffer } from '#protocol/records/compression/compression.js'
import { entryOf, sum } from '../base/lists.js'
import { withTimeout } from '../runtime/node/real-time.js'
import { Failure, nullIfFailure } from './failure.js'
import { readKeys } from './key-reader.js'
import type { FetchPosition } from './leader-requests.js'
import { EARLIEST, LATEST, type LogRange, listLedOffsets } from './offsets.js'
import { PARTITIONER_NAMES, PARTITIONERS, type PartitionerName, partitionOfKey } from './partitioners.js'
import { toLeaders } from './partitions.js'
import type { PartitionWithLeader, Transport } from './transport.js'

/** How long a write waits for what it reads first. A quota or a hung node must not hold it up for longer. */
const LOOK_MS = 3000
/** The first sample of each leader's newest records. In a stream, it usually leaves only one partitioner. */
const GLANCE = { partitions: 16, recordsEach: 20 }
/** The limits of the second sample, which all partitions share. */
const SEARCH = { records: 50_000, bytes: 32 * 1024 * 1024 }
const KEYS_MAX = 100_000
/** Keys prove a partitioner if the odds that they fit it by chance are at most 1 in this number. */
const PROOF_ODDS = 100
/** With these odds, they make it likely enough to ask the user. */
const HINT_ODDS = 10
/** One key in this many may be a stray, which someone has written with another tool. */
const KEYS_PER_STRAY = 10
const TOPIC_RESOURCE = 2

/** Why the partition of a key is only a guess. */
export interface Doubt {
  readonly message: string
  /** Whether there is evidence that the guess may split the key. The caller then asks the user. */
  readonly isHarmful: boolean
}

/** A stored key that a partitioner would send elsewhere. */
interface Misfit {
  readonly hash: number
  readonly partition: number
}

type LedRange = LogRange & Omit<FetchPosition, 'offset'>

/** Waits for a read that precedes a write. Rejects with Failure if it takes too long, without cancelling it. */
export function briefly<T>(reading: Promise<T>): Promise<T> {
  return withTimeout(LOOK_MS, reading, () => new Failure(`they were not read within ${LOOK_MS / 1000} s`))
}

export class TopicPartitioner {
  readonly #topic: string
  readonly #topicId: string
  readonly #count: number
  /** The partitions of each key that was read, by its bytes in Latin-1. */
  readonly #places = new Map<string, number[]>()
  readonly #misfits: Map<PartitionerName, Misfit[]>
  /** For each partition, the offset up to which it was searched. */
  readonly #searched = new Map<number, number>()
  /** The partitioners that explain every stored key, and those that we trust to place keys. */
  #exact: readonly PartitionerName[] = []
  #trusted: readonly PartitionerName[] = ['murmur2']
  /** Whether a stored key keeps its partition even if the trusted partitioner names another. */
  #keepsPlaces = false
  /** The number of keys that are in several partitions. */
  #splitKeys = 0
  #isComplete = true
  /** Null if the user may not read the topic's configs, and undefined until we know. */
  #isCompacted: boolean | null | undefined
  /** Whether a leader has sent records, or has none. */
  #hasAnswer = false
  #failure: Failure | null = null

  constructor(topic: { readonly name: string; readonly id: string }, partitionCount: number) {
    this.#topic = topic.name
    this.#topicId = topic.id
    this.#count = partitionCount
    // The two forms of murmur2 differ in the highest bit, which no remainder of a power of two depends on.
    const isPowerOfTwo = (partitionCount & (partitionCount - 1)) === 0
    const names = PARTITIONER_NAMES.filter(name => name !== 'murmur2-unsigned' || !isPowerOfTwo)
    this.#misfits = new Map(names.map(name => [name, []]))
  }

  /** Whether `place` may have a doubt about some key. */
  get mayDoubt(): boolean {
    return this.#isUnread || this.#trusted.length !== 1
  }

  /** Whether the topic has so few keys that later ones may show another partitioner. */
  get lacksKeys(): boolean {
    return this.#failure === null && !this.#isProven
  }

  /** Reads some of the topic's records. Call it before `place`, and again to learn from records that came later. */
  async read(transport: Transport): Promise<void> {
    if (this.#count === 1) return
    this.#failure = null
    const all = Array.from({ length: this.#count }, (_, partition) => ({ topic: this.#topic, partition }))
    const end = new AbortController()
    try {
      // Each leader is read independently, so the keys of the others count even if one of them hangs.
      await briefly(toLeaders(transport, all, led => this.#sample(transport, led, end.signal).then(() => [])))
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      this.#failure = error
      this.#isComplete = false
    } finally {
      end.abort()
    }
    this.#exact = this.#findExact()
    const isExplained = this.#exact[0] === 'murmur2' || (this.#exact.length > 0 && this.#isProven)
    this.#keepsPlaces = false
    if (isExplained) this.#trusted = this.#exact
    else this.#allowForMisfits()
    if (this.#trusted[0] === 'murmur2') this.#trusted = ['murmur2']
  }

  place(key: Uint8Array): { readonly partition: number; readonly doubt?: Doubt } {
    const bytes = asBuffer(key)
    const isTrusted = this.#trusted.length > 0
    const names = isTrusted ? this.#trusted : (['murmur2', ...this.#exact] as const)
    const choices = names.map(name => partitionOfKey(bytes, this.#count, name))
    const stored = this.#keepsPlaces ? this.#places.get(bytes.toString('latin1')) : undefined
    if (stored !== undefined) return { partition: choices.find(one => stored.includes(one)) ?? stored.at(-1)! }

    const partition = choices[0]!
    const isKnown = !this.#isUnread && (isTrusted || this.#exact.length > 0) && choices.every(one => one === partition)
    return isKnown ? { partition } : { partition: partitionOfKey(bytes, this.#count), doubt: this.#doubt() }
  }

  async #sample(transport: Transport, led: readonly PartitionWithLeader[], signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    this.#isComplete &&= led[0]!.leader !== null
    if (led[0]!.leader === null) return
    const ranges = await this.#listUnread(transport, led)
    this.#hasAnswer ||= ranges.length === 0
    if (ranges.length === 0) return
    this.#isCompacted ??= await readIsCompacted(transport, this.#topic)

    const read = (some: readonly LedRange[], recordsEach: number) =>
      this.#readNewest(transport, some, { recordsEach, portion: led.length / this.#count, signal })
    if (sum(ranges.map(({ start, end }) => end - start)) > GLANCE.recordsEach) {
      await read(ranges.slice(0, GLANCE.partitions), GLANCE.recordsEach)
      if (!this.#isCompacted && this.#findExact().length === 1 && this.#isProven) {
        this.#isComplete = false
        return
      }
    }
    // In a table, an old record is as valid as a new one, and may come from another client. So we begin at its start.
    const isWhole = await read(ranges, this.#isCompacted ? Infinity : Math.floor(SEARCH.records / this.#count) || 1)
    this.#isComplete &&= isWhole
    for (const { partition, end } of ranges) this.#searched.set(partition, end)
  }

  async #listUnread(transport: Transport, led: readonly PartitionWithLeader[]): Promise<LedRange[]> {
    const ends = await listLedOffsets(transport, led, LATEST)
    const searched = led.map(({ partition }) => this.#searched.get(partition) ?? 0)
    if (ends.every((end, at) => end <= searched[at]!)) return []
    const starts = await listLedOffsets(transport, led, EARLIEST)
    return led
      .map((one, at) => ({
        ...one,
        topicId: this.#topicId,
        start: Math.max(starts[at]!, searched[at]!),
        end: ends[at]!,
      }))
      .filter(({ start, end }) => start < end)
  }

  /** Reads the last records of each range, within a `portion` of the limits. Returns whether those were all. */
  async #readNewest(
    transport: Transport,
    ranges: readonly LedRange[],
    { recordsEach, portion, signal }: { recordsEach: number; portion: number; signal: AbortSignal },
  ): Promise<boolean> {
    const cursors = ranges.map(range => ({ ...range, offset: Math.max(range.start, range.end - recordsEach) }))
    let [recordsLeft, bytesLeft] = [SEARCH.records * portion, SEARCH.bytes * portion]
    for await (const { partition, records } of readKeys(transport, cursors, signal)) {
      this.#hasAnswer = true
      for (const { key, value } of records) {
        // librdkafka sends an empty key to a random partition, like a missing one.
        if (key?.length) this.#add(asBuffer(key), partition)
        bytesLeft -= (key?.length ?? 0) + (value?.length ?? 0)
        if (--recordsLeft < 0 || bytesLeft < 0 || this.#places.size >= KEYS_MAX) return false
      }
    }
    return ranges.every(({ start, end }) => end - start <= recordsEach)
  }

  #add(key: Buffer, partition: number): void {
    if (this.#places.size >= KEYS_MAX) return
    const places = entryOf(this.#places, key.toString('latin1'), () => [])
    if (places.includes(partition)) return
    if (places.push(partition) === 2) this.#splitKeys++
    for (const [name, misfits] of this.#misfits) {
      const hash = PARTITIONERS[name].hash(key)
      if (hash % this.#count !== partition) misfits.push({ hash, partition })
    }
  }

  #findExact(): PartitionerName[] {
    return [...this.#misfits].flatMap(([name, misfits]) => (misfits.length === 0 ? name : []))
  }

  get #isProven(): boolean {
    return this.#count ** this.#places.size >= PROOF_ODDS
  }

  /** Whether the read has failed before the keys could speak for or against Java's partitioner. */
  get #isUnread(): boolean {
    return this.#failure !== null && !this.#isProven && this.#exact[0] === 'murmur2'
  }

  /** The partitioners that explain all keys, if that is unlikely to be chance. */
  get #hinted(): readonly PartitionerName[] {
    return this.#count ** this.#places.size >= HINT_ODDS ? this.#exact : []
  }

  /** Trusts the partitioners whose misfits are a few strays, or were written when the topic had fewer partitions. */
  #allowForMisfits(): void {
    const { size } = this.#places
    const earlierCounts = Array.from({ length: this.#count - 1 }, (_, at) => at + 1)
    const earlierCountOf = (name: PartitionerName) =>
      earlierCounts.find(count => this.#misfits.get(name)!.every(({ hash, partition }) => hash % count === partition))
    // A few keys often fit one of these excuses by chance, which is no reason to leave Java's partitioner.
    this.#trusted = [...this.#misfits]
      .filter(([name]) => size >= KEYS_PER_STRAY || (name === 'murmur2' && this.#hinted.length === 0))
      .filter(([name, { length }]) => length * KEYS_PER_STRAY <= size || earlierCountOf(name) !== undefined)
      .map(([name]) => name)

    // Added partitions move a key for all producers, and we follow them. In a table, that would leave the old value.
    const [best] = this.#trusted
    const hasGrown = best !== undefined && this.#exact.length === 0 && (earlierCountOf(best) ?? 1) > 1
    this.#keepsPlaces = !hasGrown || this.#isCompacted !== false
  }

  #doubt(): Doubt {
    const message = (cause: string) => `${cause}, so a key may end up in two partitions`
    if (this.#isUnread) {
      // Writing needs no permission to read, and the lack of one is no sign of another partitioner.
      const isDenied = this.#failure!.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED
      const cause = isDenied ? 'this user may not read them' : this.#failure!.message.replace(/\.$/, '')
      const isHarmful = !isDenied && !this.#hasAnswer
      return { message: message(`the keys of ${this.#topic} are unknown (${cause})`), isHarmful }
    }
    const { size } = this.#places
    const rivals = this.#trusted.length > 0 ? this.#trusted : this.#hinted
    if (rivals.length > 0) {
      const clients = rivals.map(name => `${name} of ${PARTITIONERS[name].client}`).join(' and ')
      return {
        message: message(`the keys of ${this.#topic} fit ${clients}, but are too few to prove it`),
        isHarmful: true,
      }
    }
    // A stream has no order to lose if it surely lacks the key, or if its producers spread each key anyway.
    // A handful of keys in a table were probably placed by hand, and are no sign of a custom partitioner.
    const isHarmless = this.#isComplete || this.#splitKeys * KEYS_PER_STRAY > size
    const cause =
      this.#exact.length > 0
        ? `the keys of ${this.#topic} do not fit Java's partitioner, but are too few to show another`
        : `no known partitioner explains the keys of ${this.#topic}`
    return { message: message(cause), isHarmful: (this.#isCompacted === true && size >= KEYS_PER_STRAY) || !isHarmless }
  }
}

/** Returns null if the user may not read the topic's configs. */
async function readIsCompacted(transport: Transport, resourceName: string): Promise<boolean | null> {
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: ['cleanup.policy'] }]
  const response = await transport.toAny(DescribeConfigs, { resources }).catch(nullIfFailure)
  return response?.results[0]?.configs[0]?.value?.includes('compact') ?? null
}
