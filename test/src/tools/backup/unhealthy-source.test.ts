/** Tests that a backup of a slow, old, damaged or restricted source is either complete or reports what it lacks. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { findOmissions } from '#src/tools/backup/coverage.js'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import { type BackupManifest, encodeManifest } from '#src/tools/backup/format/manifest.js'
import { message, wrapper } from '../../../protocol/records/legacy-messages.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { ModelCluster } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const COMPACTED = { 'cleanup.policy': 'compact' }

/** Sets up a cluster whose topic `t` has one batch for each character of `values`. */
function setUp(values: string, options: Record<string, string> = {}) {
  const cluster = new ModelCluster()
  const log = cluster.create('t', 1, options)[0]!
  const write = (more: string) => {
    for (const value of more) log.write([`${value}=${value}`])
  }
  write(values)
  const store = new MemoryStore()
  const saved = async () => ((await savedRecords(store))['t-0'] ?? []).map(text => text.at(-1)).join('')
  return { cluster, log, store, write, saved }
}

function brief({ problems }: BackupManifest): string[] {
  return problems.map(({ kind, topic, partition, startOffset, endOffset }) =>
    [kind, topic, partition, startOffset, endOffset].filter(one => one !== undefined).join(' '),
  )
}

test('empty responses for a compacted topic are a problem, and the next backup has the records', async () => {
  for (const isSilent of [() => true, (offset: number) => offset >= 2, (offset: number) => offset === 2]) {
    const { cluster, log, store, write, saved } = setUp('ab', COMPACTED)
    await cluster.backUp(store)
    write('cd')
    log.isSilent = isSilent
    // The backup must notice that the last records are withheld. A lookup by timestamp cannot reveal them, because all
    // records have the same timestamp. So the backup relies on the rule that Kafka 4 never compacts away a log's last
    // batch: some record must exist just before the end offset.
    cluster.isKafka4 = isSilent(3) && !isSilent(1)
    cluster.responseBytes = 1
    assert.deepEqual([brief(await cluster.backUp(store)), await saved()], [['partition-unreadable t 0'], 'ab'])
    log.isSilent = () => false
    assert.deepEqual([brief(await cluster.backUp(store)), await saved()], [[], 'abcd'])
  }
})

test('a compacted tail is no problem, costs nothing in the next backup, and is followed by new records', async () => {
  const { cluster, log, store, write, saved } = setUp('abcd', COMPACTED)
  log.batches.splice(2)
  const first = await cluster.backUp(store)
  const second = await cluster.backUp(store)
  write('e')
  const third = await cluster.backUp(store)
  assert.deepEqual(
    [first, second, third].map(one => [brief(one), one.notes, one.topics[0]!.partitions[0]!.endOffset]),
    [
      [[], [], 4],
      [[], [], 4],
      [[], [], 5],
    ],
  )
  assert.deepEqual([second.addedBytes, third.addedBytes, await saved()], [0, log.batches[2]!.bytes.length, 'abe'])
})

test('the next backup repairs a tail that an earlier version has skipped', async () => {
  for (const before of ['', 'ab']) {
    const { cluster, store, write, saved } = setUp(before, COMPACTED)
    const manifest = await cluster.backUp(store)
    write('cd')
    Object.assign(manifest.topics[0]!.partitions[0]!, { endOffset: before.length + 2 })
    await store.put(manifestKey(manifest.id, manifest.timeMs), await encodeManifest(manifest))
    const { problems, notes } = await cluster.backUp(store)
    assert.deepEqual([problems, await saved()], [[], `${before}cd`])
    assert.deepEqual(notes, [
      `t-0 is copied again, because earlier backups lack its records from offset ${before.length} on.`,
    ])
  }
})

test('a flipped bit in a base offset ends the saved log with a problem', async () => {
  for (const options of [{}, COMPACTED]) {
    for (const bit of [1, 2, 1024]) {
      const { cluster, log, store, saved } = setUp('abcde', options)
      log.batches[2]!.bytes.writeUInt16BE(2 ^ bit, 6)
      const manifest = await cluster.backUp(store)
      assert.match(textsOf(manifest.problems).join(), /t-0 cannot be read/)
      assert.match(await saved(), /^ab[de]*$/)
      log.batches[2]!.bytes.writeUInt16BE(2, 6)
      assert.deepEqual([brief(await cluster.backUp(store)), await saved()], [[], 'abcde'])
    }
  }
})

test('a missing segment stays a problem until it is accepted, repaired or expired', async () => {
  for (const ending of ['accepted', 'repaired', 'expired'] as const) {
    const { cluster, log, store, write, saved } = setUp('abcde')
    const lost = log.batches.splice(1, 2)
    assert.deepEqual(brief(await cluster.backUp(store)), ['records-missing t 0 1 3'])
    write('f')
    log.start = ending === 'expired' ? 2 : 0
    assert.deepEqual(brief(await cluster.backUp(store)), [`records-missing t 0 ${Math.max(1, log.start)} 3`])
    if (ending === 'repaired') log.batches.splice(1, 0, ...lost)
    if (ending === 'expired') log.start = 3
    assert.deepEqual(brief(await cluster.backUp(store, { allowGaps: [ending === 'accepted' ? 't*' : 'other'] })), [])
    assert.equal(await saved(), { accepted: 'adef', repaired: 'abcdef', expired: 'def' }[ending])
  }
})

test('a missing last segment is a problem too, and a gap is none if the topic was compacted before', async () => {
  const { cluster, log, store } = setUp('abc')
  log.batches.splice(1)
  assert.deepEqual(brief(await cluster.backUp(store)), ['records-missing t 0 1 3'])
  const options = { ...COMPACTED }
  const table = setUp('a', options)
  await table.cluster.backUp(table.store)
  table.write('bb')
  table.log.compact()
  options['cleanup.policy'] = 'delete'
  assert.deepEqual(brief(await table.cluster.backUp(table.store)), [])
})

test('a backup that has the records of a missing segment is not replaced by one that lacks them', async () => {
  const { cluster, log, store } = setUp('abcde')
  const whole = await cluster.backUp(store)
  log.batches.splice(1, 1)
  const [first, second] = [await cluster.backUp(store, { isFull: true }), await cluster.backUp(store, { isFull: true })]
  log.batches.splice(1, 1)
  const third = await cluster.backUp(store, { isFull: true, allowGaps: ['t'] })
  const omitted = [findOmissions(first, whole), findOmissions(second, first), findOmissions(third, second)]
  assert.deepEqual(omitted, [['records of t-0'], [], []])
})

test('deleted records of a partition that is newer than the previous backup are a problem, unless it is restored', async () => {
  const { cluster, store } = setUp('a')
  const create = (name: string, timestamp: number, start: number) => {
    const log = Object.assign(cluster.create(name)[0]!, { timestamp })
    for (const value of 'abc') log.write([value])
    log.start = start
  }
  create('excluded', cluster.nowMs, 1)
  await cluster.backUp(store, { exclude: ['excluded'] })
  create('new', cluster.nowMs, 2)
  create('emptied', 1, 3)
  create('restored', cluster.nowMs - 1, 2)
  assert.deepEqual(brief(await cluster.backUp(store)), ['records-deleted new 0 0 2', 'records-deleted emptied 0 0 3'])
  assert.deepEqual([brief(await cluster.backUp(store)), brief(await cluster.backUp(store, { isFull: true }))], [[], []])
})

test('a broker that cannot list its ACLs is a problem, and one that cannot list its users is not', async () => {
  const { cluster, store } = setUp('a')
  delete cluster.handlers.DescribeUserScramCredentials
  assert.deepEqual(brief(await cluster.backUp(store)), [])
  delete cluster.handlers.DescribeAcls
  assert.deepEqual(brief(await cluster.backUp(store)), ['security-not-copied'])
})

test('a gap before each transaction needs no further attempt, and no backup copies the log again', async () => {
  const { cluster, log, store } = setUp('')
  const producer = { producerId: 7, producerEpoch: 0 }
  const transact = () => {
    log.write(['v'], { ...producer, baseSequence: 0, isTransactional: true })
    log.append(
      buildEndTransactionMarker({ ...producer, type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1, baseOffset: 0 }),
    )
    log.end++
  }
  log.end++
  cluster.before = api => api === 'Fetch' && transact()
  transact()
  const backups = [await cluster.backUp(store), await cluster.backUp(store), await cluster.backUp(store)]
  assert.deepEqual(
    backups.flatMap(({ problems, notes }) => [...problems, ...notes]),
    [],
  )
  assert.equal(new Set(backups.map(({ topics }) => topics[0]!.partitions[0]!.log)).size, 1)
})

test('compressed messages of the old format have gaps only where records are missing', async () => {
  for (const options of [{}, COMPACTED]) {
    const { cluster, log, store } = setUp('', options)
    const write = () => {
      const inner = [0, 1].map(offset => message({ offset, magic: 1, key: Buffer.from('k'), value: Buffer.from('v') }))
      log.end += 2
      log.batches.push({
        bytes: wrapper(Buffer.concat(inner), 'gzip', { offset: log.end - 1, magic: 1 }),
        end: log.end,
      })
    }
    for (let count = 0; count < 3; count++) write()
    cluster.before = api => api === 'Fetch' && write()
    assert.deepEqual(brief(await cluster.backUp(store)), [])
    log.batches.splice(1, 1)
    assert.deepEqual(
      brief(await cluster.backUp(store, { isFull: true })),
      options === COMPACTED ? [] : ['records-missing t 0 2 4'],
    )
  }
})

test('a user who may not describe all groups or topics has a problem, unless the cluster lists them all', async () => {
  const { cluster, store } = setUp('a')
  const { handlers } = cluster
  const group = { groupId: '', groupState: '', protocolType: '', protocolData: '', members: [] }
  handlers.DescribeGroups = () => ({ groups: [{ ...group, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }] })
  const describeCluster = handlers.Metadata!
  handlers.Metadata = request => {
    const response = describeCluster(request) as { topics: { name: string; errorCode: number }[] }
    for (const one of response.topics)
      if (!one.name.startsWith('t')) one.errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return response
  }
  const kinds = async (options: Parameters<typeof cluster.backUp>[1] = {}) =>
    brief(await cluster.backUp(store, { without: ['acls'], exclude: ['_schemas'], ...options }))
  assert.deepEqual(await kinds(), ['source-hides-topics', 'source-hides-groups'])
  assert.deepEqual(await kinds({ topics: ['t*'] }), ['source-hides-groups'])
  assert.deepEqual(await kinds({ topics: ['t'], exclude: [], without: ['acls', 'groups'] }), ['source-hides-topics'])
  assert.deepEqual(await kinds({ acceptsHidden: true }), [])
  handlers.DescribeAcls = () => ({ errorCode: 0, errorMessage: null, resources: [] })
  const onDisk = ['t', 'secret'].map(name => ({ name, partitions: [] }))
  handlers.DescribeLogDirs = () => ({ errorCode: 0, results: [{ errorCode: 0, logDir: '/', topics: onDisk }] })
  assert.deepEqual([await kinds(), await kinds({ topics: ['t*'] })], [['topic-not-copied secret'], []])
})

/** Sets up a cluster whose topic `scratch` has no leader. */
function setUpOffline() {
  const { cluster, store } = setUp('ab')
  cluster.create('scratch')
  cluster.errorOf = (_, topic) => (topic === 'scratch' ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE)
  return { cluster, store }
}

test('offsets are inexact if a saved partition is unreadable', async () => {
  const { cluster, store } = setUpOffline()
  assert.equal((await cluster.backUp(store)).hasExactOffsets, false)
})

test('offsets are exact if the unreadable topic is deleted during the backup', async () => {
  const { cluster, store } = setUpOffline()
  cluster.before = api => api === 'ListGroups' && cluster.topics.delete('scratch')
  const { hasExactOffsets, problems } = await cluster.backUp(store)
  assert.deepEqual({ hasExactOffsets, problems }, { hasExactOffsets: true, problems: [] })
})

test('a backup without a deleted unreadable topic is dated after the deletion', async () => {
  const { cluster, store } = setUpOffline()
  // The first deletion causes a second attempt, which already knows that the other topic is unreadable.
  cluster.create('first')
  const doomed = ['first', 'scratch']
  const deleteOne = () => doomed.some(name => cluster.topics.delete(name)) && cluster.nowMs++
  let previous = ''
  cluster.before = api => {
    // Each attempt sends ListGroups to both brokers.
    if (api === 'ListGroups' && previous !== api) deleteOne()
    previous = api
  }
  assert.equal((await cluster.backUp(store)).timeMs, cluster.nowMs)
})
