import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { identifyBatch, isAdded } from '#src/tools/mirror/source/batch-identity.js'
import { checkHistory } from '#src/tools/mirror/source/history-check.js'
import { fill, logAt, modelSession } from './sources.js'

type World = ReturnType<typeof modelSession>

/** The batches are in the notation of batches.ts. Leader epochs are 0 by default. */
interface Case {
  /** The batches of the copy. The default is '0 1'. */
  readonly copied?: string
  readonly source: string
  /** The leader epoch of the last copied batch. */
  readonly lastEpoch?: number
  readonly sourceEpoch?: number
  /** The offset at which `lastEpoch` ends in the source. By default, the source does not know. */
  readonly epochEnd?: number
  readonly stopped?: string
  change?(world: World): unknown
}

const NO_EPOCHS = { lastEpoch: -1, sourceEpoch: -1 }

/** Checks whether the source is still the log from which the copied batches came. */
function check({ copied = '0 1', source, lastEpoch = 0, sourceEpoch = 0, epochEnd = -1, stopped, change }: Case) {
  const world = modelSession()
  const log = logAt(fill(world.copy, copied).end, { history: { epochs: [[lastEpoch, 0]], stopped: stopped ?? null } })
  log.setLeader(1, sourceEpoch, 0)
  fill(world.model, source).epoch = sourceEpoch
  world.source.handlers.OffsetForLeaderEpoch = () => ({
    topics: [{ topic: 't', partitions: [{ errorCode: 0, partition: 0, endOffset: epochEnd }] }],
  })
  change?.(world)
  log.copy.startOffset = world.copy.batches.length === 0 ? log.endOffset : 0
  return checkHistory(world.session, log)
}

const deleteBefore = (start: number) => (world: World) => Object.assign(world.model, { start })
const emptyCopy = (world: World) => Object.assign(world.copy, { batches: [] })
const withTail = (world: World) => Object.assign(world.model, { end: 5 })
const damage = (index: number) => (world: World) => world.model.batches[index]!.bytes.fill(9, 17, 21)
const asKafka4 = (allowGaps: string[]) => (world: World) => [
  withTail(world),
  Object.assign(world.source, { isKafka4: true }),
  Object.assign(world.settings, { allowGaps }),
]

const VERDICTS: Record<string, Record<string, Case>> = {
  same: {
    'nothing is copied yet': { copied: '', source: '0' },
    'the source ends with the last copied batch': { source: '0 1' },
    'the source continues after the last copied marker': { copied: '0 1p7C', source: '0 1p7C 2' },
    'the target has stamped its own leader epoch': { copied: '0 1e5', source: '0 1e2', lastEpoch: 2, sourceEpoch: 3 },
    'the batch matches, and its leader epoch was unknown': { source: '0 1e2', lastEpoch: -1, sourceEpoch: 3 },
    'a source without epochs has the last record in another batch': { source: '0-1e-1', ...NO_EPOCHS },
    'only the next batch is damaged': { source: '0 1 2', change: damage(2) },
    'the next batch of a stopped partition is intact': { source: '0 1 2 3', change: damage(3), stopped: 'damage' },
  },
  plausible: {
    'compaction has rewritten the batch in the source': { source: '0-1' },
    'compaction has rewritten the batch in the copy': { copied: '0-1', source: '0 1' },
    'the copy has no batch left to compare': { copied: '0 1=a', source: '0-1e-1=b', ...NO_EPOCHS, change: emptyCopy },
    'the batch is rewritten, and only the source knows its epoch': { copied: '0 1=a', source: '0-1=b', lastEpoch: -1 },
    'the target has just deleted the batch': {
      copied: '0 1=a',
      source: '0 1=b',
      change: world => Object.assign(world.copy, { start: 2 }),
    },
    'both logs end with a filler': { copied: '0 1F', source: '0 1F' },
    'a filler stands for a gap in the source': { copied: '0 1F', source: '0 2' },
    'a filler stands for a record that another replica has compacted away': { copied: '0 1F', source: '0 1' },
    'a filler stands for a deleted record': { copied: '0 1F', source: '0 1 2', change: deleteBefore(2) },
    'the batch is gone, and its epoch ends right after it': { source: '0 2e1', sourceEpoch: 1, epochEnd: 2 },
    'the batch is gone, and the end of its epoch is unknown': { source: '0 2e1', sourceEpoch: 1 },
    'the batch is gone, and had no epoch': { source: '0 2e1', lastEpoch: -1, sourceEpoch: 1, epochEnd: 1 },
    'the batch is gone, and the leader has no epoch': { source: '0 2e1', sourceEpoch: -1, epochEnd: 1 },
    "the batch is below the source's start offset": { source: '0 1=b 2', change: deleteBefore(2) },
    'the batch was in a tail that is now empty': { source: '0', change: withTail },
    'Kafka 4 sends no batch, and gaps are allowed': { source: '0', change: asKafka4(['t']) },
  },
  diverged: {
    'the source is shorter than the copy': { source: '0' },
    'the batch has another value': { copied: '0 1=a', source: '0 1=b' },
    'the batch has another leader epoch': { source: '0 1e1', sourceEpoch: 1 },
    'the batch ends at another offset': { source: '0 1-2' },
    'a source without epochs has another last record': { copied: '0 1=a', source: '0-1e-1=b', ...NO_EPOCHS },
    'the batch is gone, and its epoch ends before it': { source: '0 2e1', sourceEpoch: 1, epochEnd: 1 },
    'the batch is gone, and its epoch ends at offset 0': { source: '2e1', sourceEpoch: 1, epochEnd: 0 },
    'the batch is gone, and the leader epoch went back': { source: '0 2', lastEpoch: 1, sourceEpoch: 0 },
  },
}

for (const [verdict, cases] of Object.entries(VERDICTS)) {
  for (const [condition, scenario] of Object.entries(cases)) {
    test(`the verdict is '${verdict}' if ${condition}`, async () => assert.equal(await check(scenario), verdict))
  }
}

test('the check fails if Kafka 4 sends no batch, and gaps are not allowed', async () => {
  await assert.rejects(check({ source: '0', change: asKafka4([]) }), /sends no records at offset 1/)
})

test('the check fails if the last copied batch is damaged in the source', async () => {
  await assert.rejects(check({ source: '0 1', change: damage(1) }), /wrong checksum/)
})

test('the check of a stopped partition fails if the next batch is damaged', async () => {
  await assert.rejects(check({ source: '0 1 2', change: damage(2), stopped: 'damage' }), /wrong checksum/)
})

function checkWithFetchError(errorCode: number, { startOffset }: { startOffset: number }) {
  const change = ({ source, model }: World) => {
    source.errorOf = api => (api === 'Fetch' ? errorCode : 0)
    model.start = startOffset
  }
  return check({ source: '0 1', change })
}

test('a fetch out of range proves nothing if the batch is not below the start offset', async () => {
  await assert.rejects(checkWithFetchError(ErrorCode.OFFSET_OUT_OF_RANGE, { startOffset: 1 }), /OFFSET_OUT_OF_RANGE/)
})

test('other fetch errors prove nothing, even if the batch is below the start offset', async () => {
  const checking = checkWithFetchError(ErrorCode.NOT_LEADER_OR_FOLLOWER, { startOffset: 2 })
  await assert.rejects(checking, /NOT_LEADER_OR_FOLLOWER/)
})

const records = [{ timestamp: 1, key: null, value: null }]

test('a batch is known by its last record only if it has no leader epoch', () => {
  assert.notEqual(identifyBatch(buildBatch({ records }), 0, -1).lastRecord, null)
  assert.equal(identifyBatch(buildBatch({ records }), 0, 0).lastRecord, null)
})

test('a batch without a record at its last offset is not known by a record', () => {
  assert.equal(identifyBatch(buildBatch({ records, lastOffset: 1 }), 0, -1).lastRecord, null)
})

test('a batch with zstd, which the old message formats lack, is not known by a record', () => {
  const withZstdAttribute = buildBatch({ records }).fill(4, 22, 23)
  assert.equal(identifyBatch(withZstdAttribute, 0, -1).lastRecord, null)
})

test('a record without a timestamp is not taken for a batch that the mirror has added', () => {
  assert.equal(isAdded(buildBatch({ records: [{ timestamp: -1, key: null, value: null }] }), 0), false)
})
