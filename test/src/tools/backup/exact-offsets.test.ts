/** A backup whose user may not read `__consumer_offsets` has exact offsets, or reports a problem. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { allBackups } from '#src/tools/backup/prune.js'
import { savedIdentityOf } from '#src/tools/backup/saved-identity.js'
import { textsOf } from '../problems.js'
import { modelBackups } from './model-backups.js'
import { DEFAULTS, HOUR_MS } from './model-cluster.js'

const EXACT = { hasExactOffsets: true, kinds: [] }
const INEXACT = { hasExactOffsets: false, kinds: ['unproven-offsets'] }

const verdictOf = ({ hasExactOffsets, problems }: BackupManifest) => ({
  hasExactOffsets,
  kinds: problems.map(({ kind }) => kind),
})

function setUp() {
  const { cluster, store, pruneAll } = modelBackups()
  const [input, output] = [cluster.create('in')[0]!, cluster.create('out')[0]!]
  cluster.isKafka4 = true
  cluster.create('__consumer_offsets')
  cluster.errorOf = (api, topic) =>
    api === 'Fetch' && topic === '__consumer_offsets' ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0
  // An open transaction makes the backup fetch that topic, which ACLs refuse.
  cluster.topics.get('__consumer_offsets')!.logs[0]!.write(['x'], { producerId: 9, isTransactional: true })
  let producerEpoch = 0
  const begin = () => output.write(['result'], { producerId: 7, producerEpoch, isTransactional: true })
  const transact = () => {
    begin()
    const marker = { producerId: 7, producerEpoch: ++producerEpoch, coordinatorEpoch: 0, timestamp: cluster.nowMs }
    output.append(buildEndTransactionMarker({ type: 'COMMIT', ...marker }))
  }
  const consume = () => {
    input.write(['order'])
    cluster.groups.set('step', [{ topic: 'in', partition: 0, offset: input.end, leaderEpoch: -1, metadata: '' }])
  }
  /** Makes a backup, and takes these steps before each of its requests. */
  const backUp = (...steps: (() => void)[]) => {
    cluster.before = () => steps.map(step => step())
    return cluster.backUp(store)
  }
  return { cluster, store, pruneAll, begin, transact, consume, backUp }
}

test('it is a problem if an exactly-once application keeps running', async () => {
  const { transact, consume, backUp } = setUp()
  const manifest = await backUp(transact, consume)
  assert.deepEqual(verdictOf(manifest), INEXACT)
  assert.match(textsOf(manifest.problems).join(), /Allow Read on that topic/)
})

test('it is a problem if a saved transaction has not yet committed its offsets', async () => {
  const { cluster, transact, consume, backUp } = setUp()
  consume()
  transact()
  cluster.unstableGroups.add('step')
  assert.deepEqual(verdictOf(await backUp()), INEXACT)
})

test('the offsets of busy groups are exact in a cluster without transactions', async () => {
  const { consume, backUp } = setUp()
  assert.deepEqual(verdictOf(await backUp(consume)), EXACT)
})

test('the offsets of busy groups are exact if all transactions ended before the backup', async () => {
  const { transact, consume, backUp } = setUp()
  transact()
  assert.deepEqual(verdictOf(await backUp(consume)), EXACT)
})

test('a busy transactional producer is no problem in a cluster without groups', async () => {
  const { transact, backUp } = setUp()
  assert.deepEqual(verdictOf(await backUp(transact)), EXACT)
})

test('pruning keeps the last exact backup, and only the newest inexact one', async () => {
  const { cluster, store, pruneAll, transact, consume, backUp } = setUp()
  const ids = [(await backUp(consume)).id]
  for (let night = 0; night < 3; night++) {
    cluster.nowMs += 24 * HOUR_MS
    ids.push((await backUp(transact, consume)).id)
    await pruneAll()
  }
  const kept = (await allBackups(store, DEFAULTS.signal)).map(({ id }) => id)
  assert.deepEqual(kept, [ids[3], ids[0]])
})

test('exact offsets do not prove that a cluster had `__consumer_offsets`', async () => {
  const { cluster, consume, backUp } = setUp()
  cluster.topics.delete('__consumer_offsets')
  const manifest = await backUp(consume)
  assert.deepEqual([verdictOf(manifest), savedIdentityOf(manifest).hadOffsetsTopic], [EXACT, false])
})

test('an open transaction is a problem if ACLs hide its state', async () => {
  const { cluster, begin, backUp } = setUp()
  begin()
  const state = { transactionalId: '', transactionState: '', transactionTimeoutMs: 0, transactionStartTimeMs: 0 }
  const errorCode = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  cluster.handlers.DescribeTransactions = () => ({
    transactionStates: [{ ...state, errorCode, producerId: -1, producerEpoch: -1, topics: [] }],
  })
  const { problems } = await backUp(() => (cluster.nowMs += 1000))
  assert.match(textsOf(problems).join(), /^The last transaction of producer 7 .* Describe on all transactional ids/)
})
