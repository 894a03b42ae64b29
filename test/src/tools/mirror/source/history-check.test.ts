import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { type BatchOptions, buildBatch } from '#protocol/records/build.js'
import { identifyBatch, isAdded } from '#src/tools/mirror/source/batch-identity.js'
import { checkHistory } from '#src/tools/mirror/source/history-check.js'
import { fill, logAt, modelSession } from './sources.js'

type World = ReturnType<typeof modelSession>

interface Case {
  /**
   * `last` is the leader epoch of the last copied batch, and `now` the source's current leader epoch. `end` is the
   * offset at which epoch `last` ends in the source.
   */
  readonly epochs?: readonly [last: number, now: number, end?: number]
  readonly stopped?: string
  change?(world: World): unknown
}

/**
 * Checks whether `source` is still the log from which the batches `copied` came. Resolves with the check's verdict, or
 * with its error message.
 */
function check(copied: string, source: string, { epochs = [0, 0], stopped, change }: Case = {}): Promise<string> {
  const world = modelSession()
  const [last, now, endOffset = -1] = epochs
  const log = logAt(fill(world.copy, copied).end, { history: { epochs: [[last, 0]], stopped: stopped ?? null } })
  log.setLeader(1, now, 0)
  fill(world.model, source).epoch = now
  world.source.handlers.OffsetForLeaderEpoch = () => ({
    topics: [{ topic: 't', partitions: [{ errorCode: 0, partition: 0, endOffset }] }],
  })
  change?.(world)
  log.copy.startOffset = world.copy.batches.length === 0 ? log.endOffset : 0
  return checkHistory(world.session, log).catch(error => error.message)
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

const VERDICTS: Record<string, [string, string, Case?][]> = {
  same: [
    ['', '0'],
    ['0 1', '0 1'],
    ['0 1p7C', '0 1p7C 2'],
    ['0 1e5', '0 1e2', { epochs: [2, 3] }],
    ['0 1', '0 1e2', { epochs: [-1, 3] }],
    ['0 1', '0-1e-1', { epochs: [-1, -1] }],
    ['0 1', '0 1 2', { change: damage(2) }],
    ['0 1', '0 1 2 3', { change: damage(3), stopped: 'damage' }],
  ],
  plausible: [
    ['0 1', '0-1'],
    ['0-1', '0 1'],
    ['0 1=a', '0-1e-1=b', { epochs: [-1, -1], change: emptyCopy }],
    ['0 1=a', '0-1=b', { epochs: [-1, 0] }],
    ['0 1=a', '0 1=b', { change: world => Object.assign(world.copy, { start: 2 }) }],
    ['0 1F', '0 1F'],
    ['0 1F', '0 2'],
    ['0 1F', '0 1 2', { change: deleteBefore(2) }],
    ['0 1', '0 2e1', { epochs: [0, 1, 2] }],
    ['0 1', '0 2e1', { epochs: [0, 1] }],
    ['0 1', '0 2e1', { epochs: [-1, 1, 1] }],
    ['0 1', '0 2e1', { epochs: [0, -1, 1] }],
    ['0 1', '0 1=b 2', { change: deleteBefore(2) }],
    ['0 1', '0', { change: withTail }],
    ['0 1', '0', { change: asKafka4(['t']) }],
  ],
  skipped: [['0 1F', '0 1']],
  diverged: [
    ['0 1', '0'],
    ['0 1=a', '0 1=b'],
    ['0 1', '0 1e1', { epochs: [0, 1] }],
    ['0 1', '0 1-2'],
    ['0 1=a', '0-1e-1=b', { epochs: [-1, -1] }],
    ['0 1', '0 2e1', { epochs: [0, 1, 1] }],
    ['0 1', '2e1', { epochs: [0, 1, 0] }],
    ['0 1', '0 2', { epochs: [1, 0] }],
  ],
  'sends no records at offset 1': [['0 1', '0', { change: asKafka4([]) }]],
  'wrong checksum': [
    ['0 1', '0 1', { change: damage(1) }],
    ['0 1', '0 1 2', { change: damage(2), stopped: 'damage' }],
  ],
}

for (const [verdict, cases] of Object.entries(VERDICTS)) {
  test(`the check of a history ends with: ${verdict}`, async () => {
    for (const one of cases) assert.match(await check(...one), new RegExp(verdict), JSON.stringify(one))
  })
}

test('an error of the fetch proves nothing, unless the start offset shows that the batch is deleted', async () => {
  for (const [name, start] of [
    ['OFFSET_OUT_OF_RANGE', 1],
    ['NOT_LEADER_OR_FOLLOWER', 2],
  ] as const) {
    const errorOf = (api: string) => (api === 'Fetch' ? ErrorCode[name] : 0)
    const change = (world: World) => [Object.assign(world.source, { errorOf }), deleteBefore(start)(world)]
    assert.match(await check('0 1', '0 1', { change }), new RegExp(name))
  }
})

test('only a batch without a leader epoch that ends with a record is known by that record', () => {
  const records = [{ timestamp: 1, key: null, value: null }]
  const isKnown = (epoch: number, options: Partial<BatchOptions> = {}) =>
    identifyBatch(buildBatch({ records, ...options }), 0, epoch).lastRecord !== null
  assert.deepEqual([isKnown(-1), isKnown(0), isKnown(-1, { lastOffset: 1 })], [true, false, false])
  // Set the compression bits to zstd, which the old message formats do not support.
  assert.equal(identifyBatch(buildBatch({ records }).fill(4, 22, 23), 0, -1).lastRecord, null)
})

test('a record without a timestamp is not taken for a batch that the mirror has added', () => {
  assert.equal(isAdded(buildBatch({ records: [{ timestamp: -1, key: null, value: null }] }), 0), false)
})
