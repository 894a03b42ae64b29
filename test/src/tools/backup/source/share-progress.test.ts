import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { snapshotRecord, updateRecord } from '#src/coordinator/share/records.js'
import { addShareProgress } from '#src/tools/backup/source/share-progress.js'
import type { SavedGroup } from '#src/tools/transfer/saved.js'
import { ModelCluster } from '../model-cluster.js'
import { answer, partsOf, refused } from './parts.js'

const groupOf = (id: string, type: string, ...partitions: number[]): SavedGroup => ({
  ...{ id, type, options: {} },
  offsets: partitions.map(partition => ({ topic: 't', partition, offset: 2, leaderEpoch: -1, metadata: '' })),
})
const acknowledged = (firstOffset: number, lastOffset: number) => ({
  ...{ firstOffset, lastOffset },
  ...{ deliveryState: 2, deliveryCount: 1 },
})

/** Sets up topic t with two partitions that end at offset 10. The share groups' stored start offset is 2 in both. */
async function start() {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', 2).map(log => Object.assign(log, { end: 10 }))
  const parts = await partsOf(cluster)
  const asked: unknown[] = []
  const hooks = { lag: (): number | null => 5 }
  answer(cluster, 'DescribeShareGroupOffsets', (_, __, group) => {
    asked.push(group)
    const lag = hooks.lag()
    const partitions = lag === null ? [] : [0, 1].map(partitionIndex => ({ partitionIndex, startOffset: 3, lag }))
    return { groups: [{ topics: [{ topicName: 't', partitions }] }] }
  })
  /** Lists the saved offsets, each with its acknowledged ranges if they are known. */
  const read = async (groups = [groupOf('g', 'share', 0)]) =>
    (await addShareProgress(parts.partitions, groups, parts.report)).flatMap(({ offsets }) =>
      offsets.map(({ offset, deliveries }) => {
        const ranges = deliveries?.map(({ firstOffset, lastOffset }) => `${firstOffset}-${lastOffset}`)
        return `${offset} ${ranges ? `[${ranges}]` : 'unknown'}`
      }),
    )
  return { cluster, logs, asked, hooks, read, ...parts }
}

/**
 * Like `start`, but also stores the state of share group g. The group has acknowledged the offsets 2 to 3 and 6 to 7 in
 * partition 0, and no offsets in partition 1.
 */
async function startWithStates() {
  const started = await start()
  const [log] = started.cluster.create('__share_group_state')
  const key = (partition: number) => ({ groupId: 'g', topicId: started.cluster.topics.get('t')!.id, partition })
  const state = (startOffset: number, ...stateBatches: ReturnType<typeof acknowledged>[]) => ({
    ...{ snapshotEpoch: 0, stateEpoch: 0, leaderEpoch: 0, createTimestamp: 0, writeTimestamp: 0 },
    ...{ deliveryCompleteCount: 0, startOffset, stateBatches },
  })
  const store = ({ key, value }: { key: Uint8Array | null; value: Uint8Array | null }) =>
    log!.append(buildBatch({ records: [{ key, value, timestamp: 1 }] }))
  store(snapshotRecord(key(0), state(0, acknowledged(0, 3))))
  store(updateRecord(key(0), state(-1, acknowledged(6, 7))))
  return { ...started, log: log!, key, state, store }
}

test('without the stored states, the lag proves only that all records are finished, or none', async () => {
  for (const [lags, ends, expected, readings] of [
    [[0], [10], '10 []', 1],
    [[0], [12], '10 []', 1],
    [[7], [10], '3 []', 1],
    [[7], [11], '2 unknown', 1],
    [[6], [10], '2 unknown', 1],
    [[null], [10], '2 unknown', 1],
    [[-1], [10], '2 unknown', 3],
    [[-1, 0], [10], '10 []', 2],
    [[0, 0], [8], '8 []', 2],
    [[7, 1], [8], '2 unknown', 2],
  ] as const) {
    const { logs, asked, hooks, read, report } = await start()
    hooks.lag = () => {
      logs[0]!.end = ends[0]
      return lags[Math.min(asked.length, lags.length) - 1] as number | null
    }
    const problems = expected.endsWith('unknown') ? 1 : 0
    assert.deepEqual(
      [await read(), asked.length, report.problems.length],
      [[expected], readings, problems],
      `${lags} ${ends}`,
    )
  }
})

test('the lag proves nothing if the end is unknown before or after it', async () => {
  for (const failing of [1, 2]) {
    const { cluster, hooks, read, partitions } = await start()
    let count = 0
    cluster.errorOf = () => (++count === failing ? ErrorCode.UNKNOWN_SERVER_ERROR : 0)
    hooks.lag = () => (partitions.unavailable.clear() ?? 0) as number
    assert.deepEqual(await read(), ['2 unknown'])
  }
})

test('other groups cost no request and stay as they are', async () => {
  const { cluster, read, hooks, asked } = await start()
  const others = [groupOf('classic', 'classic', 0), groupOf('empty', 'share')]
  hooks.lag = () => 0
  assert.deepEqual([await read([...others, groupOf('g', 'share', 0)]), asked], [['2 unknown', '10 []'], ['g']])
  cluster.before = api => assert.fail(api)
  assert.deepEqual(await read(others), ['2 unknown'])
})

test('the stored states are replayed, and the lag is asked only for what they do not tell', async () => {
  const { read, asked, hooks, key, state, store } = await startWithStates()
  assert.deepEqual([await read(), asked], [['4 [6-7]'], []])
  hooks.lag = () => 0
  const groups = [groupOf('g', 'share', 0), groupOf('h', 'share', 0)]
  assert.deepEqual([await read(groups), asked], [['4 [6-7]', '10 []'], ['h']])
  for (const [record, expected] of [
    [updateRecord(key(1), state(5)), '10 []'],
    [snapshotRecord(key(1), state(-1)), '10 []'],
    [snapshotRecord(key(1), state(0)), '0 []'],
    [snapshotRecord(key(1), null), '10 []'],
  ] as const) {
    store(record)
    assert.deepEqual(await read([groupOf('g', 'share', 0, 1)]), ['4 [6-7]', expected])
  }
})

test('states are not used if a record is unknown or they are too many, and are read again after a deletion', async () => {
  const unknown = await startWithStates()
  unknown.store({ key: Buffer.from([0, 99]), value: null })
  assert.deepEqual([await unknown.read(), unknown.report.problems.length], [['2 unknown'], 1])
  for (const [baseOffset, expected] of [
    [499_999, '4 [6-7]'],
    [500_000, '2 unknown'],
  ] as const) {
    const { log, read, key, state, store } = await startWithStates()
    log.end = baseOffset
    store(snapshotRecord(key(1), state(0)))
    assert.deepEqual(await read(), [expected])
  }
  const { cluster, log, read, key, state, store } = await startWithStates()
  cluster.before = api => {
    if (api !== 'Fetch' || log.start > 0) return
    store(snapshotRecord(key(0), state(9)))
    log.start = 2
  }
  assert.deepEqual(await read(), ['9 []'])
})

test('an outage and a lasting refusal are problems for groups that may get records again', async () => {
  const groups = [groupOf('g', 'share', 0), groupOf('h', 'share', 0)]
  for (const code of [ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.GROUP_AUTHORIZATION_FAILED]) {
    const { read, hooks, report } = await startWithStates()
    hooks.lag = () => assert.fail(refused(code))
    assert.deepEqual(await read(groups), ['4 [6-7]', '2 unknown'])
    assert.deepEqual(
      report.problems.map(({ kind, group }) => `${kind} ${group}`),
      ['unproven-offsets h'],
    )
  }
})

test('an interruption or an unknown error ends the backup', async () => {
  const { cluster, read, hooks, stop } = await startWithStates()
  hooks.lag = () => assert.fail(new TypeError('bug'))
  await assert.rejects(read([groupOf('h', 'share', 0)]), TypeError)
  cluster.before = api => api === 'Fetch' && stop.abort(refused(ErrorCode.REQUEST_TIMED_OUT))
  await assert.rejects(read(), /REQUEST_TIMED_OUT/)
})
