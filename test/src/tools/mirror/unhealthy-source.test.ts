/** Tests that a mirror of a slow, old, damaged or restricted source is either complete or reports what it lacks. */

import assert from 'node:assert/strict'
import { describe, type TestContext, test } from 'node:test'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import type { StartBrokerOptions } from '#src/index.js'
import { findAcls } from '#src/kafka-client/admin/acls.js'
import type { Client } from '#src/kafka-client/client.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { readCopyWriters } from '#src/kafka-client/copies/copy-topics.js'
import { listRanges } from '#src/kafka-client/offsets.js'
import type { MirrorStatus } from '#src/tools/mirror/types.js'
import { readTargetOffsets, writeTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import type { Problem } from '#src/tools/transfer/report.js'
import { deleteBefore } from '../../../support/clients/kafka-client.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { textsOf } from '../problems.js'
import { readRecords, startPair } from './mirroring.js'

const TABLE = { partitions: 1, config: { 'cleanup.policy': 'compact' } }
const GROUP = { id: 'g', type: 'classic' }
const GROUP_RESOURCE = 32

/** Starts a source and a target. The source's topic `t` has one batch for each character of `values`. */
async function startWith(context: TestContext, values: string, options: StartBrokerOptions = { topics: ['t'] }) {
  const pair = await startPair(context, options)
  const write = async (more: string) => {
    for (const value of more) await pair.source.produce('t', { key: value, value })
  }
  await write(values)
  const copied = async () => (await readRecords(pair.target, 't')).map(text => text.at(-1)).join('')
  const [from, to] = [
    await pair.connect(pair.source.bootstrapServers),
    await pair.connect(pair.target.bootstrapServers),
  ]
  return { ...pair, write, copied, from, to }
}

/** Starts a mirror of four records, and waits until the target has the offset 1 of the group. */
async function startWithGroup(context: TestContext) {
  const pair = await startWith(context, 'abcd')
  await commit(pair.from, 1)
  await (await pair.start()).settled()
  await until(async () => (await readTargetOffsets(pair.to, GROUP)).length > 0, Boolean)
  return pair
}

function brief(problems: readonly Problem[]): string[] {
  return problems.map(({ kind, topic, partition, startOffset, endOffset }) =>
    [kind, topic, partition, startOffset, endOffset].filter(one => one !== undefined).join(' '),
  )
}

function has(kind: Problem['kind']) {
  return ({ problems }: MirrorStatus) => problems.some(one => one.kind === kind)
}

function commit(client: Client, offset: number) {
  return writeTargetOffsets(client, GROUP, [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }])
}

describe('empty responses', { concurrency: 4 }, () => {
  for (const silentFrom of [0, 2]) {
    test(`from offset ${silentFrom} on are reported, hold up the promotion, and lose nothing`, async context => {
      const { relay, clock, follow, promote, write, copied } = await startWith(context, 'abcd'.slice(0, silentFrom), {
        topics: { t: TABLE },
      })
      const mirror = await follow()
      relay.hasOldCleaner = true
      relay.isSilent = (_, offset) => offset >= silentFrom
      await write('abcd'.slice(silentFrom))
      await until(() => relay.emptyResponses > 20)
      assert.deepEqual((await mirror.reaches(({ lagRecords }) => lagRecords > 0)).problems, [])
      clock.skippedMs += 11_000
      const { problems, waitsFor } = await mirror.reaches(has('partition-unreadable'))
      assert.deepEqual(brief(problems), ['partition-unreadable t 0'])
      assert.ok(brief(waitsFor).includes('partition-behind t 0'))
      await assert.rejects(promote({ waitMs: 1 }), /t-0 cannot be read: .* sends no records at offset/)
      relay.isSilent = () => false
      assert.deepEqual([(await promote({ isStrict: true })).missing, await copied()], [[], 'abcd'])
    })
  }

  test('for a compacted tail are padded only by the promotion', async context => {
    const { target, relay, start, promote, from, to } = await startWith(context, 'abcd', { topics: { t: TABLE } })
    relay.hasOldCleaner = true
    relay.lacks = (_, offset) => offset >= 2
    await commit(from, 4)
    assert.deepEqual((await (await start()).settled()).problems, [])
    assert.equal((await listRanges(to, [{ topic: 't', partition: 0 }]))[0]!.end, 2)
    const { isCaughtUp, missing, ends } = await promote()
    assert.deepEqual([isCaughtUp, missing, ends[0]!.endOffset], [true, [], 4])
    await target.produce('t', { key: 'e', value: 'e' })
    assert.deepEqual(await readRecords(target, 't'), ['0:a=a', '1:b=b', '4:e=e'])
    assert.equal((await readTargetOffsets(to, GROUP))[0]!.offset, 4)
  })

  test('of Kafka 4 never count as a compacted tail, unless the user allows gaps', async context => {
    const { relay, start } = await startWith(context, 'abcd', { topics: { t: TABLE } })
    relay.lacks = (_, offset) => offset >= 2
    const first = await start()
    await until(() => relay.emptyResponses > 60)
    assert.equal((await first.reaches(() => true)).lagRecords, 2)
    await first.stop()
    assert.deepEqual((await (await start({ allowGaps: ['t'] })).settled()).problems, [])
  })

  test('for a tail that turns up later are asked again', async context => {
    const { relay, start, promote, copied } = await startWith(context, 'abcd')
    relay.hasOldCleaner = true
    relay.lacks = (_, offset) => offset >= 2
    const mirror = await start()
    assert.deepEqual(brief((await mirror.reaches(has('records-missing'))).problems), ['records-missing t 0 2 4'])
    await mirror.settled()
    relay.lacks = () => false
    await until(copied, values => values === 'abcd', { pause: 50 })
    assert.deepEqual((await promote()).missing, [])
  })
})

describe('a mirror', { concurrency: 4 }, () => {
  for (const [topic, bit] of [
    [{ partitions: 1 }, 1024],
    [TABLE, 1024],
    [TABLE, 1],
    [TABLE, 2],
  ] as const) {
    test(`stops before a flipped bit ${bit} in a base offset of ${JSON.stringify(topic)}`, async context => {
      const { relay, start, promote, copied } = await startWith(context, 'abcde', { topics: { t: topic } })
      relay.edit = batch => {
        if (batch.readUInt16BE(6) === 2) batch.writeUInt16BE(2 ^ bit, 6)
        return batch
      }
      const first = await start()
      assert.match(
        textsOf((await first.reaches(has('partition-stopped'))).problems).join(),
        /damaged batch at or after offset 2/,
      )
      // The problem may be reported while the two records before it are still on their way to the target.
      const { partitions, problems } = await first.reaches(status => status.partitions[0]!.lagRecords <= 3)
      assert.deepEqual([partitions[0]!.lagRecords, /topics delete/.test(textsOf(problems).join())], [3, false])
      await first.stop()
      const { isCaughtUp, missing } = await promote({ acceptsUnfinished: true })
      assert.ok(brief(missing).includes('partition-stopped t 0'))
      assert.deepEqual([isCaughtUp, await copied()], [false, 'ab'])
    })
  }

  test('continues when the source no longer has the damaged batch', async context => {
    const { relay, start, copied } = await startWith(context, 'abc')
    relay.edit = batch => (batch[7] === 1 ? Buffer.from(batch).fill(9, batch.length - 1) : batch)
    const first = await start()
    await first.reaches(has('partition-stopped'))
    await first.stop()
    relay.edit = batch => batch
    await (await start()).reaches(({ problems, partitions }) => problems.length === 0 && partitions[0]?.endOffset === 3)
    assert.equal(await copied(), 'abc')
  })

  test('copies past a missing segment, and reports it until the user accepts it', async context => {
    const { relay, start, follow, promote, copied } = await startWith(context, 'abcde')
    relay.lacks = (_, offset) => offset === 1 || offset === 2
    const first = await start()
    assert.deepEqual(brief((await first.settled()).problems), ['records-missing t 0 1 3'])
    await first.stop()
    await assert.rejects(promote({ isStrict: true }), { status: 4, message: /t-0 lacks records at offsets 1 to 2/ })
    const second = await start({ allowGaps: ['t*'] })
    assert.deepEqual((await second.settled()).problems, [])
    await second.stop()
    await follow()
    assert.deepEqual([(await promote({ isStrict: true })).missing, await copied()], [[], 'ade'])
  })

  test('takes no gap for a loss if compaction was turned on a moment ago', async context => {
    const { source, relay, follow, write } = await startWith(context, 'a')
    const mirror = await follow()
    relay.lacks = (_, offset) => offset === 1
    await source.createTopics({ t: TABLE })
    await write('bb')
    assert.deepEqual((await mirror.settled()).problems, [])
  })

  test('reports records that the source has deleted before they were copied', async context => {
    const { start, copyOnce, promote, write, from } = await startWith(context, 'a')
    await copyOnce()
    await write('bcd')
    await deleteBefore(from, 't', 3)
    const second = await start()
    assert.deepEqual(brief((await second.settled()).problems), ['records-deleted t 0 1 3'])
    await second.stop()
    const { missing } = await promote()
    assert.deepEqual(brief(missing), ['records-deleted t 0 1 3'])
    assert.doesNotMatch(textsOf(missing)[0]!, /--allow-gaps/)
  })

  for (const isRecreated of [false, true]) {
    test(`${isRecreated ? 'stops' : 'continues'} a topic of an old broker that was ${isRecreated ? 'created again' : 'kept'}`, async context => {
      const { source, relay, start, copyOnce, write, copied, from } = await startWith(context, 'ab')
      relay.isOld = true
      await commit(from, 1)
      await copyOnce()
      if (isRecreated) await commandsFor(source).ok('topics delete t --yes')
      await write('xyz')
      const second = await start()
      await until(() => relay.configRequests.length > 4)
      assert.deepEqual(brief((await second.settled()).problems), isRecreated ? ['partition-stopped t 0'] : [])
      assert.equal(await copied(), isRecreated ? 'ab' : 'abxyz')
      assert.ok(!relay.configRequests.includes(GROUP_RESOURCE))
    })
  }

  for (const kind of ['a stream', 'a table', 'an old table'] as const) {
    test(`takes checkpoints of ${kind} whose offsets seem to have gaps all the time`, async context => {
      const topics = { t: kind === 'a stream' ? 1 : TABLE }
      const { source, target, relay, transact, follow, promote } = await startWith(context, '', { topics })
      relay.isOld = kind === 'an old table'
      // The loop below writes a plain record, a transactional record and a marker. Hide each plain record, to imitate
      // the gap of one offset that Redpanda leaves before a transaction.
      relay.lacks = (_, offset) => !relay.isOld && offset % 3 === 0
      const producer = await transact()
      producer.recordKey = Buffer.from('k')
      const mirror = await follow()
      let isBusy = true
      const writing = (async () => {
        while (isBusy) {
          await source.produce('t', { key: 'k', value: 'v' })
          if (relay.isOld) continue
          await producer.send('t', 0, ['committed'])
          await producer.end(true)
          await producer.init()
        }
      })()
      for (let count = 0; count < 3; count++) {
        const nowMs = Date.now()
        await mirror.reaches(({ checkpointMs }) => checkpointMs! > nowMs)
      }
      const { missing } = await promote({ waitMs: null })
      isBusy = false
      await writing
      assert.ok((await readRecords(target, 't')).length > 0)
      const allowed = [
        'records-after-checkpoint',
        'partition-behind',
        ...(kind === 'a table' ? ['unproven-values'] : []),
      ]
      assert.deepEqual(
        missing.filter(one => !allowed.includes(one.kind)),
        [],
      )
    })
  }
})

describe('a promotion', { concurrency: 4 }, () => {
  const ofTopics = (topic: string) => [{ user: 'ANONYMOUS', allow: ['read', 'describeConfigs'], topic }] as const

  test('reports a user who may not see the groups, unless that is accepted', async context => {
    const { start, promote } = await startWith(context, 'a', {
      topics: ['t'],
      acls: [...ofTopics('*'), { user: 'ANONYMOUS', allow: 'read', group: 'ottla-*' }],
    })
    const first = await start()
    assert.deepEqual(brief((await first.settled()).problems), ['source-hides-groups'])
    const { missing, hasExactOffsets } = await promote({ isDryRun: true })
    assert.deepEqual([brief(missing).at(-1), hasExactOffsets], ['source-hides-groups', false])
    await first.stop()
    for (const choice of [{ copiesGroups: false }, { acceptsHidden: true }]) {
      const mirror = await start(choice)
      assert.deepEqual((await mirror.settled()).problems, [])
      await mirror.stop()
    }
  })

  test('reports a user who may not see all selected topics, or the schemas', async context => {
    const { start } = await startWith(context, 'a', { topics: ['t'], acls: ofTopics('t*') })
    const countHidden = async (topics: string[], copiesSchemas: boolean) => {
      const mirror = await start({ selection: { topics, exclude: [] }, copiesGroups: false, copiesSchemas })
      const { problems } = await mirror.settled()
      await mirror.stop()
      return problems.filter(({ kind }) => kind === 'source-hides-topics').length
    }
    assert.deepEqual(
      [await countHidden([], false), await countHidden(['t*'], false), await countHidden(['t'], true)],
      [1, 0, 1],
    )
  })

  for (const [groupOffsets, offset] of [
    [undefined, 4],
    ['target', 4],
    ['source', 1],
  ] as const) {
    test(`lists a group that is ahead in the target, and takes the offsets of side ${groupOffsets}`, async context => {
      const { promote, to } = await startWithGroup(context)
      assert.deepEqual((await promote({ isDryRun: true })).groupsAhead, [])
      await commit(to, 4)
      const ahead = [{ group: 'g', topic: 't', partition: 0, offset: 4, sourceOffset: 1 }]
      await assert.rejects(promote({ isStrict: true }), /Group 'g' is at offset 4 of t-0 .* --group-offsets source/)
      const result = await promote({ groupOffsets, confirm: async plan => assert.deepEqual(plan.groupsAhead, ahead) })
      assert.deepEqual(result.groupsAhead, groupOffsets === 'source' ? [] : ahead)
      assert.deepEqual(brief(result.missing), groupOffsets === undefined ? ['group-ahead t 0 1 4'] : [])
      assert.equal((await readTargetOffsets(to, GROUP))[0]!.offset, offset)
    })
  }

  test('reports a source that is open by default, and hides the names that have an ACL', async context => {
    const acls = [
      { user: 'bob', allow: 'describe', cluster: true },
      { user: 'bob', allow: 'read', topic: 'pay' },
    ] as const
    const options = { 'allow.everyone.if.no.acl.found': true, 'offsets.topic.num.partitions': 1 }
    const { start } = await startWith(context, 'a', { topics: ['t', 'pay'], acls, options })
    assert.deepEqual(brief((await (await start()).settled()).problems), ['source-hides-topics', 'source-hides-groups'])
  })

  for (const [config, isLost] of [
    [{}, true],
    [{ 'retention.bytes': '1000000' }, true],
    [{ 'retention.bytes': '0' }, false],
    [{ 'retention.ms': '200000' }, false],
  ] as const) {
    test(`${isLost ? 'reports' : 'accepts'} that the target has deleted records, with ${JSON.stringify(config)}`, async context => {
      const { target, follow, promote, to } = await startWith(context, 'abc', {
        topics: { t: { partitions: 1, config } },
      })
      await follow()
      const [writer, topicId] = [(await readCopyWriters(to, ['t'])).get('t')!, (await to.topics(['t']))[0]!.id]
      await new CopyAppender(to, writer).append([{ topic: 't', topicId, partition: 0, afterOffset: 3, startOffset: 2 }])
      assert.deepEqual(brief((await promote()).missing), isLost ? ['records-lost-in-target t 0 0 2'] : [])
      assert.equal((await commandsFor(target).run('mirror verify')).status, isLost ? 4 : 0)
    })
  }

  test('lists an offset that only the target has, and deletes it on request', async context => {
    const { target, follow, promote, from, to } = await startWith(context, 'ab', {
      topics: ['t'],
      records: { u: ['x'] },
    })
    const other = { topic: 'u', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }
    await commit(from, 1)
    await follow()
    await writeTargetOffsets(to, GROUP, [other])
    await writeTargetOffsets(to, { ...GROUP, id: 'trial' }, [other])
    await target.produce('own', 'x')
    await writeTargetOffsets(to, GROUP, [{ ...other, topic: 'own' }])
    assert.match(
      (await commandsFor(target).fails('mirror verify --wait 1s', 4, /differs/)).stdout,
      /u-0 in the target, and none/,
    )
    assert.deepEqual(brief((await promote({ isDryRun: true })).missing).slice(1), ['group-ahead u 0 0 1'])
    assert.deepEqual((await promote({ isStrict: true, groupOffsets: 'source' })).missing, [])
    assert.deepEqual(
      (await readTargetOffsets(to, GROUP)).map(({ topic }) => topic),
      ['own', 't'],
    )
  })

  test('waits for a topic that the source lists with an error', async context => {
    const { target, relay, start, promote } = await startWith(context, 'a', {
      topics: ['t'],
      records: { other: ['x'] },
    })
    relay.failedTopic = 'other'
    await (await start()).reaches(has('topic-not-copied'))
    await assert.rejects(
      promote({ waitMs: 1500 }),
      /'other' is not mirrored: the source lists it with LEADER_NOT_AVAILABLE/,
    )
    relay.failedTopic = null
    assert.deepEqual([(await promote()).missing, await readRecords(target, 'other')], [[], ['0:x']])
  })

  test('has the DENY of a new topic in the target before the topic', async context => {
    const secured = { superUsers: ['ANONYMOUS'] }
    const { source, target, connect, follow } = await startPair(context, secured, secured)
    const [from, to] = [await connect(source.bootstrapServers), await connect(target.bootstrapServers)]
    await follow({ copiesAcls: true })
    for (const topic of ['a', 'b', 'c']) {
      await commandsFor(source).ok(`acls create --principal bob --deny --operation read --topic ${topic}`)
      await source.createTopics([topic])
      await until(async () => (await to.topics([topic])).length > 0, Boolean, { pause: 5 })
      assert.deepEqual(await findAcls(to, {}), await findAcls(from, {}))
    }
  })

  test('names a topic that a DENY hides, if the user may describe the cluster', async context => {
    const user = 'ANONYMOUS'
    const rules = [
      { user, allow: 'describe', cluster: true },
      { user, deny: 'all', topic: 'pay*' },
    ] as const
    const options = { topics: ['t', 'payments', 'payroll'], acls: [...ofTopics('*'), ...rules] }
    const { target, start } = await startWith(context, 'a', options)
    const mirror = await start({ selection: { topics: [], exclude: ['payroll'] } })
    assert.deepEqual(brief((await mirror.settled()).problems), ['source-hides-topics payments'])
    assert.match(
      (await commandsFor(target).fails('mirror verify', 1, /incomplete/)).stdout,
      /Not checked: .*'payments'/,
    )
  })

  test('warns of a group that has members in the target, and so keeps older offsets', async context => {
    const { promote, from, to } = await startWithGroup(context)
    const member = { groupId: 'g', memberId: 'trial', memberEpoch: 0, rebalanceTimeoutMs: 60_000 }
    const join = { ...member, subscribedTopicNames: ['t'], topicPartitions: [] }
    await to.toCoordinator('g', ConsumerGroupHeartbeat, join, response => [response])
    assert.deepEqual(brief((await promote({ isDryRun: true })).missing), ['records-after-checkpoint'])
    await commit(from, 3)
    await assert.rejects(promote({ isStrict: true, groupOffsets: 'source' }), /'g' has members in the target/)
    assert.deepEqual(brief((await promote()).missing), ['group-not-copied'])
  })

  test('is not verified while it has a copy that the mirror no longer selects', async context => {
    const { target, start, copyOnce } = await startWith(context, 'a', { topics: ['t', 'other'] })
    await copyOnce()
    await (await start({ selection: { topics: ['t'], exclude: [] } })).reaches(has('partition-stopped'))
    const { ok, fails } = commandsFor(target)
    assert.match((await fails('mirror verify', 1, /incomplete/)).stdout, /'other' has a copy/)
    for (const flags of ['--topics t', '--exclude other', '--topics other']) await ok(`mirror verify ${flags}`)
  })

  test('does not say that the lag was 0 if a partition is stopped', async context => {
    const { source, target, follow, write } = await startWith(context, 'a')
    const mirror = await follow()
    await commandsFor(source).ok('topics delete t --yes')
    await write('xyz')
    await mirror.reaches(has('partition-stopped'))
    const { fails } = commandsFor(target)
    await fails('mirror promote --yes --strict', 4, /nothing was promoted/)
    await fails('mirror promote --yes --strict --no-wait', 2, /--strict waits/)
    const promoted = await fails('mirror promote --yes', 4, /topics are writable/)
    assert.doesNotMatch(JSON.stringify(promoted), /lag was 0|topics delete/)
    const { stdout } = await fails('mirror promote --yes --strict --json', 4, /topics are writable/)
    assert.equal(JSON.parse(stdout).isCaughtUp, false)
  })

  test('names the partition that still gets records', async context => {
    const { follow, promote, write } = await startWith(context, 'a')
    const mirror = await follow()
    let isBusy = true
    const writing = until(() => write('b').then(() => !isBusy), Boolean, { pause: 20 })
    await mirror.reaches(({ waitsFor }) => String(brief(waitsFor)) === 'partition-receiving t 0')
    await assert.rejects(promote({ waitMs: 1 }), /t-0 still gets records/)
    isBusy = false
    await writing
    await mirror.reaches(({ waitsFor }) => waitsFor.length === 0)
  })
})
