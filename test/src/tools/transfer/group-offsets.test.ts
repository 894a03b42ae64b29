import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { readTargetOffsets, writeTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { GROUP_TYPES, joinIdle } from '../../../support/idle-member.js'

const options = { 'offset.metadata.max.bytes': '30000' }
const kafka = await startBroker({ topics: { t: { partitions: 1 }, wide: { partitions: 40 } }, options })
const client = await clientFor({ after }, kafka.brokers[0]!)
after(() => kafka.stop())

for (const type of GROUP_TYPES) {
  test(`a ${type} group gets offsets without leader epochs, but not while it has a member`, async () => {
    const group = { id: type, type }
    const metadata = type === 'share' ? '' : 'm'
    const at = (offset: number, leaderEpoch: number) => [{ topic: 't', partition: 0, offset, leaderEpoch, metadata }]
    assert.deepEqual(await readTargetOffsets(client, group), [])
    assert.equal(await writeTargetOffsets(client, group, at(3, 9)), 'written')
    const leave = await joinIdle(client, type, group.id, 't')
    assert.equal(await writeTargetOffsets(client, group, at(4, 9)), 'active')
    assert.deepEqual(await readTargetOffsets(client, group), at(3, -1))
    await leave()
    assert.equal(await writeTargetOffsets(client, group, at(5, 9)), 'written')
    assert.deepEqual(await readTargetOffsets(client, group), at(5, -1))
  })
}

test('offsets that exceed one batch of the coordinator are written', async () => {
  const group = { id: 'large', type: 'classic' }
  const one = { topic: 'wide', offset: 1, leaderEpoch: -1, metadata: 'm'.repeat(30_000) }
  const offsets = Array.from({ length: 40 }, (_, partition) => ({ ...one, partition }))
  await writeTargetOffsets(client, group, offsets)
  assert.deepEqual(await readTargetOffsets(client, group), offsets)
})
