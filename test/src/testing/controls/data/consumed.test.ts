import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startProducer } from '../../../../support/transactional-producer.js'
import { joinAlone } from './group-member.js'
import { ownNodes, PATIENT } from './own-nodes.js'

test('consumed waits for the commits, and its errors show the lag', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics({ t: 2 })
  await kafka.produce('t', ['a', 'b', 'c'])
  await kafka.produce('other', 'x')
  const once = () => kafka.consumed('jobs', { timeout: 0 })
  await assert.rejects(once(), /the group does not exist/)
  const waiting = kafka.consumed('jobs', PATIENT)
  const { commit } = await joinAlone(kafka.addresses()[0]!, 'jobs', 't')
  await assert.rejects(once(), /Stable with 1 member .*\n {2}t-0: lag 3 \(no committed offset, end offset 3\)$/)
  await commit(2)
  await assert.rejects(once(), /t-0: lag 1 \(committed offset 2, end offset 3\)$/)
  await commit(3)
  await waiting
  await assert.rejects(kafka.consumed('jobs', { topics: ['other'], timeout: 0 }), /other-0: lag 1/)
})

test('an open transaction is lag, but markers and aborted records are not', async t => {
  const kafka = await ownNodes(t, 3)
  await kafka.createTopics(['t'])
  const producer = await startProducer(kafka.addresses, 'id', 2)
  await producer.send('t', 0, ['a'])
  await producer.sendOffset('jobs', 't', 0, 1)
  await producer.end(true)
  await kafka.consumed('jobs', PATIENT)
  await producer.send('t', 0, ['b'])
  await assert.rejects(kafka.consumed('jobs', { timeout: 0 }), /Empty with 0 members\n.*behind an open transaction$/)
  await producer.end(false)
  await kafka.nodes[2]!.stop()
  await kafka.consumed('jobs', PATIENT)
})
