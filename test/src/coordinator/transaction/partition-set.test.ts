import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hashMapCapacity, hashMapOrder, hashMapSlot, javaHash, topicPartitionHash } from '#src/base/java-order.js'
import type { TopicPartitions } from '#src/coordinator/transaction/marker-order.js'
import {
  hasPartition,
  inSetOrder,
  NO_PARTITIONS,
  partitionSet,
  withPartitions,
} from '#src/coordinator/transaction/partition-set.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

interface Item {
  readonly name: string
  readonly partition: number
}

/** The topics and partitions as Java groups a HashSet that they were added to in this order. */
function grouped(items: readonly Item[], isRecord: boolean) {
  const ordered = hashMapOrder(items, ({ name, partition }) => topicPartitionHash(name, partition))
  const topics = new Map<string, number[]>()
  for (const { name, partition } of ordered) topics.set(name, [...(topics.get(name) ?? []), partition])
  const entries = [...topics].map(([name, partitions]) => ({ name, partitions }))
  return isRecord ? hashMapOrder(entries, ({ name }) => javaHash(name)) : entries
}

test('partitions added in any way are in the order of Java, without duplicates', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 200; round++) {
    const items: Item[] = []
    let set = NO_PARTITIONS
    for (let step = 0; step < random.below(40); step++) {
      const name = `topic-${random.below(20)}`
      const partitions = Array.from({ length: random.below(6) }, () => random.below(60))
      const fresh = [...new Set(partitions)].filter(partition => !hasPartition(set, name, partition))
      for (const partition of fresh) items.push({ name, partition })
      const next = withPartitions(set, [{ name, partitions }])
      if (fresh.length === 0) assert.equal(next, set, 'the same set if it contains all')
      set = next
    }
    assert.equal(set.count, items.length)
    const plain = set.topics.map(({ name, partitions }) => ({ name, partitions }))
    const expected = grouped(items, true)
    const byName = (a: TopicPartitions, b: TopicPartitions) => (a.name < b.name ? -1 : 1)
    assert.deepEqual(plain.toSorted(byName), expected.toSorted(byName))
    // Topics in the same slot can have any order.
    const slots = (topics: readonly TopicPartitions[]) =>
      topics.map(({ name }) => hashMapSlot(javaHash(name), hashMapCapacity(topics.length)))
    assert.deepEqual(slots(plain), slots(expected))
    const firstSlots = (topics: readonly TopicPartitions[]) =>
      topics.map(({ name, partitions }) =>
        hashMapSlot(topicPartitionHash(name, partitions[0]!), hashMapCapacity(set.count)),
      )
    assert.deepEqual(firstSlots(inSetOrder(set)), firstSlots(grouped(items, false)))
    for (const { name, partition } of items) assert(hasPartition(set, name, partition))
    assert(!hasPartition(set, 'topic-0', 60) && !hasPartition(set, 'another', 0))
    assert.deepEqual(
      partitionSet(plain).topics.map(({ name }) => name),
      plain.map(({ name }) => name),
    )
  }
})

test('topics in the same slot are ordered by their first partition, however they were added', () => {
  // These names have the same hash in Java.
  const topics = [
    { name: 'Aa', partitions: [0] },
    { name: 'BB', partitions: [1] },
  ]
  const items = topics.map(({ name, partitions }) => ({ name, partition: partitions[0]! }))
  const names = (list: readonly TopicPartitions[]) => list.map(({ name }) => name)
  for (const added of [topics, topics.toReversed()]) {
    const set = partitionSet(added)
    assert.deepEqual(names(set.topics), names(grouped(items, true)))
    assert(!hasPartition(set, 'Aa', 1) && !hasPartition(set, 'BB', 0))
  }
})

test('a topic that gets no new partition is not copied', () => {
  const before = partitionSet([{ name: 't', partitions: [0, 1] }])
  assert(withPartitions(before, [{ name: 'u', partitions: [0] }]).topics.includes(before.topics[0]!))
})

test('a search reads only a few of 1,000 topics or partitions', () => {
  const numbers = Array.from({ length: 1000 }, (_, index) => index)
  const set = partitionSet([
    { name: 't', partitions: numbers },
    ...numbers.map(n => ({ name: `u${n}`, partitions: [0] })),
  ])
  let reads = 0
  const counting = <T extends object>(list: T): T =>
    new Proxy(list, {
      get: (target, key) => {
        if (key !== 'length') reads++
        return Reflect.get(target, key)
      },
    })
  const topics = counting(set.topics.map(topic => ({ ...topic, partitions: counting(topic.partitions) })))
  for (const name of ['t', 'v', 'w', 'x']) {
    for (const partition of [1000, 1500, 2000]) {
      reads = 0
      assert(!hasPartition({ ...set, topics }, name, partition))
      assert(reads < 50, `${reads} reads for ${name}-${partition}`)
    }
  }
})
