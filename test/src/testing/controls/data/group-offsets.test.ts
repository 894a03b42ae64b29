import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../../support/heartbeat-member.js'
import { joinAlone } from './group-member.js'

test('offsets lists each partition of the subscribed topics, and of those with offsets', async () => {
  await using kafka = await startBroker({ topics: { t: 2 }, records: { t: ['a', 'b', 'c'], other: ['x'] } })
  assert.deepEqual(await kafka.offsets('jobs'), [])
  const { commit } = await joinAlone(kafka.bootstrapServers, 'jobs', 't')
  const empty = { topic: 't', partition: 1, offset: null, end: 0, lag: 0 }
  assert.deepEqual(await kafka.offsets('jobs'), [{ topic: 't', partition: 0, offset: null, end: 3, lag: 3 }, empty])
  await commit(2)
  await kafka.evict('jobs')
  assert.deepEqual(await kafka.offsets('jobs'), [{ topic: 't', partition: 0, offset: 2, end: 3, lag: 1 }, empty])
})

test('offsets reads consumer, share and streams groups', async () => {
  await using kafka = await startBroker({ topics: [...HEARTBEAT_TYPES] })
  for (const topic of HEARTBEAT_TYPES) {
    using member = await heartbeatMember(kafka.bootstrapServers, topic, topic)
    await member.join()
    await kafka.produce(topic, ['a', 'b', 'c', 'd'])
    await member.finish(0, 1)
    assert.deepEqual(await kafka.offsets(topic), [{ topic, partition: 0, offset: 2, end: 4, lag: 2 }])
    if (topic !== 'share') continue
    await member.finish(3, 3)
    assert.deepEqual(await kafka.offsets(topic), [{ topic, partition: 0, offset: 2, end: 4, lag: 1 }])
  }
})
