import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { type CompareOptions, compareBackup } from '#src/tools/backup/compare/compare.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { problemsWith } from '../../problems.js'
import { HOUR_MS, ModelCluster, ModelLog } from '../model-cluster.js'
import { answer, editMetadata, refused } from '../source/parts.js'

function setUp(policy = 'compact', topic = 't') {
  const [cluster, store] = [new ModelCluster(), new MemoryStore()]
  const log = cluster.create(topic, 1, { 'cleanup.policy': policy })[0]!
  const producer = { producerId: 7, producerEpoch: 0 }
  /** A word that begins with + is in a transaction. */
  const write = (words: string) => {
    for (const type of words.split(' ')) {
      if (type === 'COMMIT' || type === 'ABORT') {
        log.append(buildEndTransactionMarker({ ...producer, type, coordinatorEpoch: 0, timestamp: cluster.nowMs }))
      } else if (type[0] === '+') log.write([type.slice(1)], { ...producer, isTransactional: true, baseSequence: 0 })
      else log.write([type])
    }
  }
  cluster.transactions.set(7, 'Ongoing')
  const drop = (...offsets: number[]) => (log.batches = log.batches.filter(({ end }) => !offsets.includes(end - 1)))
  const compare = (manifest: BackupManifest, options?: CompareOptions) =>
    compareBackup(cluster.client, store, manifest, { wallTime: () => cluster.nowMs, ...options })
  const wrong = async (manifest: BackupManifest) => {
    const result = await compare(manifest)
    assert.ok(result.isComplete, String(result.unchecked))
    return result.wrong.join('\n')
  }
  return { cluster, log, write, drop, compare, wrong, backUp: () => cluster.backUp(store) }
}

function withPartition(manifest: BackupManifest, change: Partial<SavedPartition>): BackupManifest {
  const topic = manifest.topics[0]!
  return { ...manifest, topics: [{ ...topic, partitions: [{ ...topic.partitions[0]!, ...change }] }] }
}

test('a record may be gone from the cluster only if compaction explains it', async () => {
  const cases: [saved: string, later: string, dropped: number[], wrong: RegExp][] = [
    ['a=1 a=2', 'z=1', [0], /^$/],
    ['a=1 b=1', 'a=2', [0], /^$/],
    ['a=1 a= b=1', 'z=1', [0, 1], /^$/],
    ['+a=1 ABORT b=1', 'z=1', [0, 1], /^$/],
    ['a=1 +a=2', 'COMMIT', [0], /^$/],
    ['+a=1 a=2 COMMIT', 'z=1', [0], /^$/],
    ['a=1 b=1 c=1', 'z=1', [0, 1], /values for 2 keys \(offsets 0 to 1\) that the cluster lacks/],
    ['a=1 +a=2 ABORT', 'z=1', [0], /values for 1 key \(offset 0\)/],
    ['+a=1 a=2 COMMIT', 'z=1', [1], /values for 1 key \(offset 1\)/],
    ['+a=1 COMMIT', 'z=1', [0, 1], /values for 1 key \(offset 0\)/],
  ]
  for (const [saved, later, dropped, expected] of cases) {
    const { write, drop, wrong, backUp } = setUp()
    write(saved)
    const manifest = await backUp()
    write(later)
    drop(...dropped)
    assert.match(await wrong(manifest), expected, saved)
  }
})

test('the backup may lack a record only if that does not change the table', async () => {
  for (const [policy, words, expected] of [
    ['compact', 'z=1 a=1 a=2', /^$/],
    ['compact', 'z=1 +a=1 ABORT', /^$/],
    ['compact', 'z=1 a=1 b=1', /lacks the last value of 1 key \(offset 1\)/],
    ['compact', '+a=1 COMMIT b=1', /lacks 1 record \(offset 1\)/],
    ['delete', 'z=1 a=1 a=2', /lacks 1 record \(offset 1\)/],
  ] as const) {
    const { log, write, drop, wrong, backUp } = setUp(policy)
    write(words)
    const all = log.batches
    drop(1)
    const manifest = await backUp()
    log.batches = all
    assert.match(await wrong(manifest), expected, words)
  }
})

test('the backup must have a tombstone that deletes one of its values', async () => {
  const { log, write, drop, wrong, backUp } = setUp()
  write('a=1 b=1 a= z=1')
  const all = log.batches
  drop(2)
  const manifest = await backUp()
  log.batches = all
  assert.equal(await wrong(manifest), 't-0: the backup lacks 1 tombstone (offset 2).')
})

test('a gap without compaction, or a tail that never arrives, leaves the comparison incomplete', async () => {
  const { write, drop, compare, backUp } = setUp('delete')
  write('a b c d')
  const whole = await backUp()
  drop(1)
  assert.match(String((await compare(whole)).wrong), /^t-0: the cluster lacks 1 record \(offset 1\), although/)
  assert.deepEqual((await compare(whole, { allowGaps: ['t*'] })).wrong, [])

  const gapped = setUp('delete')
  gapped.write('a b c')
  gapped.drop(1)
  const manifest = { ...(await gapped.backUp()), problems: [] }
  const { isComplete, unchecked } = await gapped.compare(manifest)
  assert.deepEqual([isComplete, unchecked.length], [false, 1])
  assert.match(unchecked[0]!, /^t-0: both sides lack 1 record \(offset 1\)/)
  assert.ok((await gapped.compare(manifest, { allowGaps: ['t'] })).isComplete)

  const slow = setUp()
  slow.write('a=1 b=1')
  const complete = await slow.backUp()
  slow.drop(1)
  const result = await slow.compare(complete)
  assert.deepEqual(
    [result.isComplete, result.unchecked],
    [false, ['t-0 cannot be read: no records arrive from offset 1 on.']],
  )
})

test('a tombstone may have expired only after delete.retention.ms, and keys are bounded', async () => {
  const { cluster, write, drop, wrong, compare, backUp } = setUp()
  write('a=1 b=1')
  const manifest = await backUp()
  write('a= c=1')
  drop(0, 2)
  assert.match(await wrong(manifest), /no later record explains/)
  assert.match(String((await compare(manifest, { keysMax: 0 })).unchecked), /too many keys/)
  cluster.nowMs += 25 * HOUR_MS
  assert.equal(await wrong(manifest), '')
  drop(1)
  assert.match(await wrong(manifest), /2 keys/)
})

test('a lost tail, other records, and a wrong start or end are named with their offsets', async () => {
  const { log, write, wrong, backUp } = setUp('delete')
  write('a b c')
  const manifest = await backUp()
  assert.match(await wrong(withPartition(manifest, { startOffset: 2 })), /lacks 2 records \(offsets 0 to 1\)/)
  const empty = withPartition(manifest, { log: 'other', endOffset: 0, lastBatch: null })
  assert.match(await wrong({ ...empty, isSelectionUnknown: true }), /lacks the records from offset 0 on/)
  assert.match(await wrong(withPartition(empty, { isStale: true })), /could not read them/)
  log.truncate(1)
  assert.match(await wrong(manifest), /has offsets 1 to 2, but the log ends at 1/)
  write('b x')
  assert.match(await wrong(manifest), /different records from offset 2 on/)
})

test('a backup may abort only transactions that were not committed before its time', async () => {
  const { write, wrong, backUp } = setUp()
  write('+a=1')
  const open = await backUp()
  write('COMMIT')
  for (const manifest of [open, withPartition(await backUp(), { lateCommits: [1] })]) {
    assert.equal(await wrong(manifest), '')
    assert.match(await wrong({ ...manifest, timeMs: manifest.timeMs + HOUR_MS }), /from offset 1 on/)
  }
})

test('a group must not continue before the saved records, unless it does so in the cluster too', async () => {
  const topic = 'app-words-repartition'
  const { cluster, log, write, wrong, backUp } = setUp('delete', topic)
  const at = (offset: number) => [{ topic, partition: 0, offset, leaderEpoch: -1, metadata: '' }]
  write('a b c d')
  cluster.groups.set('app', at(1)).set('abandoned', at(0))
  const manifest = await backUp()
  cluster.groups.set('app', at(3))
  log.start = 3
  assert.equal(await wrong(manifest), '')
  assert.match(await wrong(withPartition(manifest, { startOffset: 3 })), /^Group 'app' .* offsets 1 to 2 .* lacks\.$/)
  // If the backup has no offset for the group, nothing is reported, because the group may have started to consume only
  // after offsets 1 to 2 were deleted.
  assert.equal(await wrong({ ...withPartition(manifest, { startOffset: 3 }), groups: [] }), '')
})

test('a share group without lag is at the end, wherever its start offset is', async () => {
  const { cluster, write, compare, backUp } = setUp('delete')
  write('a b c')
  const manifest = await backUp()
  const partitions = [{ partitionIndex: 0, startOffset: 0, lag: 0, errorCode: 0 }]
  const groups = [{ groupId: 'q', groupType: 'share', errorCode: 0, topics: [{ topicName: 't', partitions }] }]
  const { toBroker } = cluster.client
  cluster.client.toBroker = async (id, api, request) =>
    api.name.includes('Group') ? ({ errorCode: 0, groups } as never) : toBroker(id, api, request)
  const changesFrom = async (offset: number) => {
    const offsets = [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }]
    return (await compare({ ...manifest, groups: [{ id: 'q', type: 'share', options: {}, offsets }] })).changed
  }
  assert.deepEqual(await changesFrom(3), [])
  assert.deepEqual(await changesFrom(0), ["Group 'q' has moved from 0 to 3 in t-0."])
})

test('a topic is missing if an earlier backup has it, but old timestamps alone prove nothing', async () => {
  const { cluster, write, wrong, backUp } = setUp()
  write('a=1')
  assert.equal(await wrong({ ...(await backUp()), topics: [] }), '')
  cluster.nowMs += HOUR_MS
  const lacking = { ...(await backUp()), topics: [] }
  assert.match(await wrong(lacking), /lacks topic 't', which the earlier backup/)
  assert.equal(await wrong({ ...lacking, selection: { topics: [], exclude: ['t'], without: [] } }), '')
})

test('an unreadable partition leaves the comparison incomplete, and a replaced topic is a change', async () => {
  const { cluster, write, compare, wrong, backUp } = setUp()
  write('a=1')
  const manifest = await backUp()
  cluster.errorOf = api => (api === 'Fetch' ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
  const { isComplete, unchecked } = await compare(manifest)
  assert.deepEqual([isComplete, unchecked], [false, ['t-0 cannot be read: offset 0: KAFKA_STORAGE_ERROR.']])
  cluster.errorOf = () => 0
  cluster.before = api => api === 'checking Fetch' && cluster.create('t')[0]!.write(['other'])
  assert.equal(await wrong(manifest), '')
})

test('writes, compaction and retention during the comparison are never called wrong', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 30; round++) {
    const { cluster, log, write, wrong, backUp } = setUp('compact,delete')
    const writeOne = () => write(`k${random.below(12)}=${random.below(4) || ''}`)
    for (let count = 0; count < 30; count++) writeOne()
    const manifest = await backUp()
    cluster.nowMs += 25 * HOUR_MS
    cluster.responseBytes = 100 + random.below(500)
    cluster.before = api => {
      assert.match(api, /^(partition|Metadata|checking Fetch|OffsetFetch|List.*|Describe.*)$/)
      if (random.below(3) === 0) writeOne()
      const last = log.batches.at(-1)!
      if (random.below(8) === 0) log.compact()
      // Like Kafka's cleaner, keep the last batch. A log that ends in a gap cannot be compared.
      if (log.batches.at(-1) !== last) log.batches.push(last)
      if (random.below(12) === 0) log.start = Math.min(log.end, log.start + random.below(15))
    }
    assert.equal(await wrong(manifest), '', `SEED=${random.seed}`)
  }
})

type Scene = ReturnType<typeof setUp> & { manifest: BackupManifest }
type Change = (scene: Scene) => unknown

/**
 * For each case, backs up a cluster with one record, and then changes the cluster or the backup's manifest. The
 * comparison of cluster and backup must report the expected finding, or nothing if none is expected.
 */
async function expectFindings(cases: readonly (readonly [RegExp, ...Change[]])[]) {
  for (const [expected, ...changes] of cases) {
    const parts = setUp('delete')
    parts.write('a')
    const scene = { ...parts, manifest: await parts.backUp() }
    for (const change of changes) await change(scene)
    const { isComplete, ...found } = await scene.compare(scene.manifest)
    const lines = (['wrong', 'changed', 'unchecked'] as const).flatMap(kind =>
      found[kind].map(text => `${kind}: ${text}`),
    )
    assert.match(`${isComplete ? '' : 'incomplete, '}${lines.join('\n')}`, new RegExp(`^${expected.source}.*$`))
  }
}

const saving =
  (fields: object): Change =>
  ({ manifest }) =>
    Object.assign(manifest, fields)
const savingTopic =
  (fields: object): Change =>
  ({ manifest }) =>
    Object.assign(manifest.topics[0]!, fields)
const failing =
  (api: string, code: number): Change =>
  ({ cluster }) =>
    answer(cluster, api, () => assert.fail(refused(code)))
const elsewhere = saving({ clusterId: 'other' })
const suspect = saving({ isSelectionUnknown: true })
const selecting = (fields: object) => saving({ selection: { topics: [], exclude: [], without: [], ...fields } })
const DENIED = ErrorCode.CLUSTER_AUTHORIZATION_FAILED

test('a difference in topics is wrong only if time cannot explain it', () => {
  const remove: Change = ({ cluster }) => cluster.topics.delete('t')
  const create: Change = ({ cluster }) => cluster.create('u')
  const deny: Change = ({ cluster }) =>
    editMetadata(cluster, topic => Object.assign(topic, { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }))
  const widen: Change = ({ manifest: { topics } }) =>
    Object.assign(topics[0]!, {
      partitions: [...topics[0]!.partitions, { ...topics[0]!.partitions[0], log: 'x', endOffset: 0, lastBatch: null }],
    })
  return expectFindings([
    [/$/],
    [/$/, elsewhere, savingTopic({ id: 'other' })],
    [/wrong: The backup has a problem: loss/, saving({ problems: problemsWith('loss') })],
    [/unchecked: The backup has a problem: loss/, saving({ problems: problemsWith('loss') }), elsewhere],
    [/changed: Topic 't' was deleted\./, remove],
    [/wrong: The cluster lacks topic 't'/, remove, elsewhere],
    [/incomplete, unchecked: Records cannot be read/, remove, deny],
    [/changed: Topic 'u' is only in the cluster/, create],
    [/unchecked: --topics or --exclude of the backup leave out 1 of 2/, create, selecting({ topics: ['x'] })],
    [/changed: Topic 't': the number of replicas is 3 in the backup, and 2/, savingTopic({ replicationFactor: 3 })],
    [
      /changed: Topic 't': retention.ms is 5 in the backup, and -1/,
      savingTopic({ inherited: { 'retention.ms': '5' } }),
    ],
    [/wrong: Topic 't': the number of partitions is 2 in the backup/, widen],
    [/changed: Topic 't': the number of partitions is 2.*\nchanged: .* created again/, widen, savingTopic({ id: 'x' })],
    [
      /changed: Topic 't': the number of partitions is 1/,
      ({ cluster }) => cluster.topics.get('t')!.logs.push(new ModelLog()),
    ],
    [
      /unchecked: The schemas were saved from a registry/,
      remove,
      ({ cluster }) => cluster.create('_schemas'),
      savingTopic({ name: '_schemas', id: null }),
    ],
    [
      /changed: t-0: the cluster has deleted offset 0, and added offset 1/,
      ({ log, write }) => [write('b'), (log.start = 1)],
      saving({ timeMs: 0 }),
    ],
  ])
})

test('ACLs, quotas and users are compared in both directions, and need not be readable if none are saved', () => {
  const quotas = saving({ quotas: [{ entity: { user: null, 'client-id': 'c' }, values: { rate: 1, none: Infinity } }] })
  const acl = { resourceType: 2, resourceName: 't', patternType: 3, host: '*', operation: 3, permissionType: 3 }
  const acls = saving({ acls: [{ ...acl, principal: 'User:a' }] })
  const users = saving({ scramUsers: [{ user: 'a', mechanism: 'SCRAM-SHA-256' }] })
  const results = [{ user: 'a', credentialInfos: [{ mechanism: 1 }] }]
  const liveUser: Change = ({ cluster }) =>
    answer(cluster, 'DescribeUserScramCredentials', () => ({ errorCode: 0, results }))
  return expectFindings([
    [/changed: Only the backup has the quota rate=1 of client-id 'c' and user [^']+$/, quotas],
    [/changed: Only the cluster has the SCRAM user 'a'/, liveUser],
    [/$/, liveUser, users],
    [/unchecked: The ACLs cannot be read/, acls],
    [/unchecked: The quotas cannot be read/, failing('DescribeClientQuotas', DENIED)],
    [/incomplete, unchecked: The quotas cannot be read/, quotas, failing('DescribeClientQuotas', DENIED)],
    [
      /unchecked: The backup was made --without acls,quotas,users/,
      acls,
      quotas,
      users,
      selecting({ without: ['acls', 'quotas', 'users'] }),
    ],
  ])
})

test('moved offsets and other options of groups are changes, unless an old backup may have left them out', () => {
  const at = (offset: number) => [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }]
  const saved = (offset: number, options = {}) =>
    saving({ groups: [{ id: 'g', type: 'classic', options, offsets: at(offset) }] })
  const live =
    (offset: number): Change =>
    ({ cluster }) =>
      cluster.groups.set('g', at(offset))
  const configured =
    (errorCode = 0): Change =>
    ({ cluster }) => {
      cluster.isKafka4 = true
      const configResources = [32, 4].map(resourceType => ({
        resourceType,
        resourceName: resourceType === 32 ? 'g' : '1',
      }))
      answer(cluster, 'ListConfigResources', () => ({ errorCode: 0, configResources }))
      answer<{ resources: { resourceType: number }[] }>(cluster, 'DescribeConfigs', ({ resources }, pass) => {
        const configs = [{ name: 'a', value: '1', configSource: 8 }]
        return resources[0]!.resourceType === 32
          ? { results: resources.map(one => ({ ...one, errorCode, configs })) }
          : pass()
      })
    }
  return expectFindings([
    [/$/, saved(1), live(1)],
    [/changed: Group 'g' has moved from 0 to 1 in t-0\.$/, saved(0), live(1)],
    [/changed: Group 'g' has moved from no offset to 1/, live(1)],
    [/unchecked: The backup was made --without groups/, live(1), selecting({ without: ['groups'] })],
    [/wrong: Group 'g' has offset 2 in t-0, but the saved log ends at 1/, saved(2), live(2)],
    [/changed: Group 'g': a is not set in the backup/, configured()],
    [/wrong: Group 'g': a is not set in the backup/, configured(), suspect],
    [/changed: Group 'g': a is 2 in the backup/, configured(), suspect, saved(1, { a: '2' }), live(1)],
    [/unchecked: Configs cannot be read/, configured(DENIED)],
    [/incomplete, unchecked: Configs cannot be read/, configured(DENIED), saved(1, { a: '2' }), live(1)],
    [/unchecked: Groups that have only configs cannot be read/, failing('ListConfigResources', DENIED)],
  ])
})

test('a topic that keeps an error is unchecked, unless the backup leaves it out', async () => {
  const { cluster, write, compare, backUp } = setUp()
  write('a=1')
  const manifest = { ...(await backUp()), selection: { topics: [], exclude: ['u'], without: [] } }
  cluster.create('u')
  const failing = new Set(['u'])
  const error = { errorCode: ErrorCode.LEADER_NOT_AVAILABLE }
  editMetadata(cluster, topic => failing.has(topic.name) && Object.assign(topic, error))
  const first = await compare(manifest)
  assert.deepEqual([first.isComplete, first.records], [true, 1])
  failing.add('t')
  const { isComplete, wrong, changed, unchecked } = await compare(manifest)
  assert.deepEqual([isComplete, wrong, changed], [false, [], []])
  assert.match(unchecked.join('\n'), /Records cannot be read: topic 't': LEADER_NOT_AVAILABLE/)
})
