import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, batchPositions, lastOffset } from '#protocol/records/batch.js'
import { trustBatches } from '#src/kafka-client/batch-order.js'
import { GapFinder } from '#src/kafka-client/gaps.js'
import { fetchFromLeader, type LeaderFetch, type LeaderTransport } from '#src/kafka-client/leader-requests.js'
import { message, wrapper } from '../../protocol/records/legacy-messages.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { data } from '../tools/backup/restore/saved.js'

const seed = testSeed()
const PLACE = { topic: 't', topicId: 'id', partition: 0, leader: 1 }
const batchAt = (offset: number, count = 10) =>
  data(
    offset,
    Array.from({ length: count }, (_, at) => `${offset + at}`),
  )
const offsetsIn = (bytes: Uint8Array) => [...batchPositions(bytes)].map(at => baseOffset(bytes, at))

function moved(batch: Buffer, offset: number | bigint): Buffer {
  const copy = Buffer.from(batch)
  copy.writeBigInt64BE(BigInt.asIntN(64, BigInt(offset)))
  return copy
}

/** A fake leader with a sparse, correct offset index. Like Kafka, it scans the batch headers from the nearest entry. */
class Leader {
  startOffset = 0
  fetches = 0
  /**
   * Is called with the number of each fetch.
   * If it returns an error code, the response has that code and no records.
   */
  onFetch: (count: number) => number | undefined = () => undefined
  stored: Buffer[]
  readonly #intact: readonly Buffer[]
  readonly #indexed: number
  readonly #perSegment: number

  constructor(intact: readonly Buffer[], indexed = 1, perSegment = Infinity) {
    this.stored = [...intact]
    this.#intact = intact
    this.#indexed = indexed
    this.#perSegment = perSegment
  }

  readonly transport = {
    toLeader: async (
      _led: unknown,
      _api: unknown,
      { topics }: { topics: { partitions: Record<string, number>[] }[] },
    ) => {
      const { fetchOffset, partitionMaxBytes } = topics[0]!.partitions[0]!
      const highWatermark = lastOffset(this.#intact.at(-1)!, 0) + 1
      const injected = this.onFetch(++this.fetches)
      const isInRange = fetchOffset! >= this.startOffset && fetchOffset! <= highWatermark
      const failure = injected ?? (isInRange ? undefined : ErrorCode.OFFSET_OUT_OF_RANGE)
      const records = failure === undefined ? this.#read(fetchOffset!, partitionMaxBytes!) : null
      const partition = {
        partitionIndex: 0,
        errorCode: failure ?? 0,
        records,
        highWatermark,
        divergingEpoch: { endOffset: -1 },
      }
      return { errorCode: 0, responses: [{ topic: 't', partitions: [partition] }] }
    },
  } as unknown as LeaderTransport

  #read(offset: number, bytes: number): Buffer | null {
    const holder = this.#intact.findIndex(one => lastOffset(one, 0) >= offset)
    const from = Math.max(holder - (holder % this.#indexed), holder - (holder % this.#perSegment))
    const first = this.stored.findIndex((one, at) => at >= from && lastOffset(one, 0) >= offset)
    if (holder < 0 || first < 0) return null
    const segment = this.stored.slice(first, first - (first % this.#perSegment) + this.#perSegment)
    return Buffer.concat(segment).subarray(0, Math.max(bytes, segment[0]!.length))
  }

  async trust(offset: number, partitionBytes = 1e6) {
    const position = { ...PLACE, offset }
    const [fetched] = await fetchFromLeader(this.transport, [position], {
      isCommitted: false,
      waitMs: 0,
      partitionBytes,
    })
    return trustBatches(this.transport, position, fetched!)
  }

  /** Fetches, and returns the base offsets of the trusted batches, the damage and the number of extra fetches. */
  async summarize(offset: number, partitionBytes?: number) {
    this.fetches = 0
    const { records, damage } = await this.trust(offset, partitionBytes)
    return { trusted: offsetsIn(records), damage: damage?.message ?? null, extraFetches: this.fetches - 1 }
  }
}

const leaderOf = (...offsets: number[]) => new Leader(offsets.map(offset => batchAt(offset)))

const wrongOffsetAt = (offset: number) => `t-0: the batch at offset ${offset} has a wrong base offset`
const BATCH_BYTES = batchAt(30).length
/** A batch begins with its base offset, which has this size. */
const OFFSET_BYTES = 8

for (const { title, startOffset = 0, from, bytes, trusted, extraFetches } of [
  {
    title: 'batches that confirm each other need no further fetch',
    from: 0,
    bytes: 3 * BATCH_BYTES,
    trusted: [0, 10, 30],
    extraFetches: 0,
  },
  {
    title: 'a batch after a gap is confirmed by the base offset of its successor',
    from: 20,
    bytes: BATCH_BYTES + OFFSET_BYTES,
    trusted: [30],
    extraFetches: 0,
  },
  {
    title: 'a batch after a gap needs a fetch if the base offset of its successor is cut off',
    from: 20,
    bytes: BATCH_BYTES + OFFSET_BYTES - 1,
    trusted: [30],
    extraFetches: 1,
  },
  {
    title: 'the last batch of the log needs a fetch if it follows a gap',
    from: 40,
    trusted: [40, 60],
    extraFetches: 1,
  },
  {
    title: 'a batch that begins before the fetch offset is confirmed by an adjacent successor',
    from: 35,
    bytes: BATCH_BYTES + OFFSET_BYTES,
    trusted: [30],
    extraFetches: 0,
  },
  {
    title: 'a batch that begins before the fetch offset needs a fetch if a gap follows it',
    from: 15,
    bytes: BATCH_BYTES + OFFSET_BYTES,
    trusted: [10],
    extraFetches: 1,
  },
  { title: 'an empty response needs no further fetch', from: 70, trusted: [], extraFetches: 0 },
  {
    title: 'a batch that begins before the log start offset needs two fetches',
    startOffset: 15,
    from: 15,
    bytes: 1,
    trusted: [10],
    extraFetches: 2,
  },
]) {
  test(`in an intact log, ${title}`, async () => {
    const leader = leaderOf(0, 10, 30, 40, 60)
    leader.startOffset = startOffset
    assert.deepEqual(await leader.summarize(from, bytes), { trusted, damage: null, extraFetches })
  })
}

test('a base offset that is lowered to before the log start offset is found', async () => {
  const leader = leaderOf(0, 10, 20)
  leader.startOffset = 5
  leader.stored[1] = moved(leader.stored[1]!, 2)
  const { records, damage } = await leader.trust(10)
  assert.deepEqual(offsetsIn(records), [])
  assert.equal(damage?.message, wrongOffsetAt(10))
})

for (const { field, position, bit, fault } of [
  { field: 'records', position: 70, bit: 0x80, fault: 'checksum' },
  { field: 'length', position: 8, bit: 0x80, fault: 'length' },
  { field: 'magic byte', position: 16, bit: 0x40, fault: 'length' },
]) {
  test(`a flipped bit in the ${field} of a batch ends the trusted batches`, async () => {
    const leader = leaderOf(0, 10, 20)
    leader.stored[1] = Buffer.from(leader.stored[1]!)
    leader.stored[1][position]! ^= bit
    const damage = `t-0: the batch at offset 10 has a wrong ${fault}`
    assert.deepEqual(await leader.summarize(0), { trusted: [0], damage, extraFetches: 0 })
  })
}

for (const { title, actual, claimed, from, bytes, trusted, extraFetches } of [
  { title: 'overlaps its successor', actual: 10, claimed: 11, from: 0, trusted: [0], extraFetches: 0 },
  { title: 'overlaps its predecessor', actual: 10, claimed: 9, from: 0, trusted: [0], extraFetches: 0 },
  {
    title: 'overlaps its predecessor and is cut off after its base offset',
    actual: 10,
    claimed: 9,
    from: 0,
    bytes: batchAt(0).length + OFFSET_BYTES,
    trusted: [0],
    extraFetches: 0,
  },
  { title: 'claims a negative offset', actual: 10, claimed: -5, from: 0, trusted: [0], extraFetches: 0 },
  {
    title: 'claims an offset that is no safe integer',
    actual: 10,
    claimed: 2n ** 60n,
    from: 10,
    bytes: 1,
    trusted: [],
    extraFetches: 0,
  },
  { title: 'begins before the fetch offset', actual: 10, claimed: 8, from: 10, trusted: [], extraFetches: 2 },
  {
    title: 'arrives alone with the offsets of its successor',
    actual: 10,
    claimed: 20,
    from: 10,
    bytes: 1,
    trusted: [],
    extraFetches: 2,
  },
  { title: 'ends just after the high watermark', actual: 30, claimed: 31, from: 20, trusted: [20], extraFetches: 2 },
  { title: 'lies far after the high watermark', actual: 30, claimed: 1054, from: 20, trusted: [20], extraFetches: 2 },
]) {
  test(`a moved batch is found if it ${title}`, async () => {
    const offsets = [0, 10, 20, 30]
    const leader = leaderOf(...offsets)
    const index = offsets.indexOf(actual)
    leader.stored[index] = moved(leader.stored[index]!, claimed)
    assert.deepEqual(await leader.summarize(from, bytes), { trusted, damage: wrongOffsetAt(actual), extraFetches })
  })
}

/** Returns a leader with a gap between its two batches. `onProbe` runs at the first extra fetch, like `onFetch`. */
function probedLeader(onProbe: (leader: Leader) => number | undefined): Leader {
  const leader = leaderOf(0, 20)
  leader.onFetch = count => (count === 2 ? onProbe(leader) : undefined)
  return leader
}

for (const error of ['NOT_LEADER_OR_FOLLOWER', 'UNKNOWN_TOPIC_OR_PARTITION'] as const) {
  test(`a probe passes on ${error}, after which another log may answer`, async () => {
    await assert.rejects(probedLeader(() => ErrorCode[error]).summarize(0), { code: ErrorCode[error] })
  })
}

for (const error of ['NONE', 'FENCED_LEADER_EPOCH'] as const) {
  test(`a probe with error code ${error} and no records leaves the last batch unconfirmed`, async () => {
    const leader = probedLeader(() => ErrorCode[error])
    assert.deepEqual(await leader.summarize(0), { trusted: [0], damage: null, extraFetches: 1 })
  })

  test(`a probe with error code ${error} and no records leaves the first batch unconfirmed`, async () => {
    const leader = probedLeader(() => ErrorCode[error])
    assert.deepEqual(await leader.summarize(5, 1), { trusted: [], damage: null, extraFetches: 1 })
  })
}

for (const [event, onProbe] of Object.entries<(leader: Leader) => number | undefined>({
  'a restarted leader that answers out of range': () => ErrorCode.OFFSET_OUT_OF_RANGE,
  compaction: leader => void leader.stored.splice(1, 1, data(20, [...'compaction'])),
  retention: leader => void (leader.startOffset = 30),
})) {
  test(`a probe does not mistake ${event} for damage`, async () => {
    assert.deepEqual(await probedLeader(onProbe).summarize(0), { trusted: [0], damage: null, extraFetches: 2 })
  })
}

test(`no flipped bit in a base offset passes as a complete log (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 1500; round++) {
    const [count, hasGaps, isFlipped] = [random.pick([1, 4, 0]), round % 5 === 0, round % 5 !== 0]
    let end = 0
    const intact = Array.from({ length: 12 }, () => {
      const batch = batchAt(end + (hasGaps ? random.below(3) : 0), count || 1 + random.below(9))
      end = lastOffset(batch, 0) + 1
      return batch
    })
    const leader = new Leader(intact, random.pick([1, 3, 100]), random.pick([1, 4, Infinity]))
    const [index, bit] = [random.below(12), random.below(random.pick([7, 64]))]
    if (isFlipped) leader.stored[index] = moved(intact[index]!, intact[index]!.readBigInt64BE() ^ (1n << BigInt(bit)))

    const finder = new GapFinder()
    let [offset, batches, outcome] = [0, 0, 'complete']
    while (offset < end && outcome === 'complete') {
      const { records, damage } = await leader.trust(offset, random.pick([1, 200, 500, 1e6]))
      for (const at of batchPositions(records)) {
        assert.ok(
          intact.some(one => one.equals(records.subarray(at, at + one.length))),
          `round ${round} trusts the moved batch`,
        )
        batches++
      }
      // A broker skips a damaged batch that seems to end before the fetch offset. The client sees a gap or no records.
      if (damage !== null) outcome = 'damage'
      else if (records.length === 0 || (isFlipped && finder.find(records, offset).length > 0)) outcome = 'skipped'
      else offset = lastOffset(records, [...batchPositions(records)].at(-1)!) + 1
    }
    const isLowered = baseOffset(leader.stored[index]!, 0) < baseOffset(intact[index]!, 0)
    if (!isFlipped) assert.deepEqual({ outcome, batches }, { outcome: 'complete', batches: 12 }, `round ${round}`)
    else if (!isLowered || outcome !== 'skipped')
      assert.deepEqual({ outcome, batches }, { outcome: 'damage', batches: index }, `round ${round}`)
  }
})

// The header of a compressed message of an old format has only its last offset.
for (const magic of [0, 1] as const) {
  const wrapperAt = (first: number) => {
    const inner = [0, 1, 2].map(delta => message({ offset: magic === 0 ? first + delta : delta, magic }))
    return wrapper(Buffer.concat(inner), 'gzip', { offset: first + 2, magic })
  }
  const trust = async (...batches: Buffer[]) => {
    const fetched = { records: Buffer.concat(batches) } as unknown as LeaderFetch
    const { records, damage } = await trustBatches(leaderOf(0).transport, { ...PLACE, offset: 0 }, fetched)
    return { lastOffsets: offsetsIn(records), damage: damage?.message ?? null }
  }

  test(`intact compressed messages of format ${magic} are trusted`, async () => {
    assert.deepEqual(await trust(wrapperAt(0), wrapperAt(3), wrapperAt(6)), { lastOffsets: [2, 5, 8], damage: null })
  })

  for (const [direction, offset] of Object.entries({ lowered: 4, raised: 6 })) {
    test(`a compressed message of format ${magic} is found if its offset is ${direction}`, async () => {
      const found = await trust(wrapperAt(0), moved(wrapperAt(3), offset), wrapperAt(6))
      assert.deepEqual(found, { lastOffsets: [2], damage: wrongOffsetAt(3) })
    })
  }
}
