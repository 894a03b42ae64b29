import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TopicView } from '#src/coordinator/group/topic-view.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import type { MetadataImage } from '#src/metadata/image.js'

test('the metadata hash is that of Kafka 4.4, and follows a change of racks', () => {
  const brokers = ['zürich', null, 'a', 'a'].map(rack => ({ rack }))
  const partitions = Array(3).fill({ replicas: [0, 1, 2, 3] })
  const topics = [
    { name: 'orders', id: 'MkU3OEVBNTcwNTJENDM2Qg', partitions },
    { name: 'b', id: '_-U3OEVBNTcwNTJENDM2Qg', partitions },
  ]
  const image = {
    cluster: { broker: (id: number) => brokers[id] },
    topics: { byName: (name: string) => topics.find(topic => topic.name === name), partitionById: () => partitions[0] },
  }
  const view = new TopicView(() => image as unknown as MetadataImage)
  const hash = view.metadataHash(['orders', 'missing', 'b'])
  assert.equal(hash, 5757494779062784619n)
  assert.equal(view.metadataHash(['missing']), 0n)
  const change = { before: brokers[1], after: { rack: 'b' } }
  brokers[1] = change.after
  view.onMetadata({ topics: new Map(), brokers: new Map([[1, change]]) } as unknown as MetadataDelta)
  assert.equal(view.version, 1)
  assert.notEqual(view.metadataHash(['orders', 'b']), hash)
})
