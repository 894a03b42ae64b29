import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type RewindOptions, startBroker, startCluster } from '#src/index.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../../support/heartbeat-member.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { until } from '../../../../support/wait.js'
import { joinAlone } from './group-member.js'

test('rewind evicts the members, and moves to an end, an offset or a time', async () => {
  const now = Date.now()
  const records = [3000, 2000, 1000].map(age => ({ value: 'a', timestamp: now - age }))
  await using kafka = await startBroker({ records: { t: records, other: ['x'] } })
  const { commit } = await joinAlone(kafka.bootstrapServers, 'jobs', 't')
  const after = async (options: RewindOptions) => {
    await kafka.rewind('jobs', options)
    return (await kafka.offsets('jobs')).map(({ offset }) => offset)
  }
  await assert.rejects(after({ topics: ['t', 'othr'] }), /othr does not exist; did you mean other/)
  await commit(3)
  assert.deepEqual(await after({}), [0])
  await assert.rejects(commit(3))
  const targets = [
    ['latest', 3],
    [1, 1],
    [99, 3],
    [new Date(now - 1500), 2],
    [new Date(now - 2000).toISOString(), 1],
    [new Date(now), 3],
    ['earliest', 0],
  ] as const
  for (const [to, offset] of targets) assert.deepEqual(await after({ to }), [offset], String(to))
  assert.deepEqual(await after({ topics: ['other'], to: 'latest' }), [1, 0])
  for (const to of ['start', '5', '2025-02-30', -1, new Date(Number.NaN)]) {
    await assert.rejects(after({ to }), /^TypeError: to: expected/)
  }
  await assert.rejects(kafka.rewind('job'), /the group does not exist; groups: jobs$/)
})

test('rewind works for consumer, share and streams groups, and a share member gets its records again', async () => {
  await using kafka = await startBroker({ topics: [...HEARTBEAT_TYPES] })
  for (const topic of HEARTBEAT_TYPES) {
    using member = await heartbeatMember(kafka.bootstrapServers, topic, topic)
    await member.join()
    await kafka.produce(topic, ['a', 'b', 'c'])
    await member.finish(0, 2)
    // Open a share session without joining the group, like a client that has been evicted but has not noticed yet.
    using fetcher = await heartbeatMember(kafka.bootstrapServers, topic, topic)
    if (topic === 'share') await fetcher.acquire()
    await kafka.rewind(topic, { to: 1 })
    assert.deepEqual(await kafka.offsets(topic), [{ topic, partition: 0, offset: 1, end: 3, lag: 2 }])
    if (topic !== 'share') continue
    const [acquired] = await until(fetcher.acquire, ({ length }) => length > 0)
    assert.deepEqual([acquired!.firstOffset, acquired!.lastOffset], [1, 2])
  }
})

test('the controls for groups find their coordinators in a cluster', async () => {
  await using kafka = await startCluster({ brokers: 2, records: { t: ['a', 'b'] } })
  const producer = await startProducer(() => kafka.brokers, 'id', 2)
  const groups = ['a', 'b', 'c', 'd']
  for (const group of groups) await producer.sendOffset(group, 't', 0, 2)
  await producer.end(true)
  for (const group of groups) {
    await kafka.consumed(group, { timeout: '60s' })
    await assert.rejects(kafka.rebalance(group), /the group has no members/)
    await kafka.rewind(group)
    assert.deepEqual(await kafka.offsets(group), [{ topic: 't', partition: 0, offset: 0, end: 2, lag: 2 }])
  }
})
