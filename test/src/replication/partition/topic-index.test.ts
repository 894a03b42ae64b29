import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { absenceCode, TopicIndex } from '#src/replication/partition/topic-index.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

function idBytes(id: string): Buffer {
  return Buffer.from(id, 'base64url')
}

test('a topic is found by name, by id and by the bytes of both, until it is removed', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const index = new TopicIndex()
  const known = new Map<string, string>()
  for (let step = 0; step < 5000; step++) {
    const name = `topic-${random.below(3000)}`
    const id = known.get(name)
    if (random.below(4) === 0) {
      if (id === undefined) {
        const fresh = random.uuid()
        index.add(name, fresh, 1)
        known.set(name, fresh)
      } else {
        index.remove(index.byName(name)!)
        known.delete(name)
        assert.equal(index.byIdBytes(idBytes(id), 0), undefined, `seed ${seed}`)
      }
    }
    const bytes = Buffer.from(`xx${name}yy`)
    assert.equal(index.byNameBytes(bytes, 2, bytes.length - 4)?.id, known.get(name), `seed ${seed}`)
    assert.equal(index.byName(name)?.id, known.get(name))
    if (known.has(name)) assert.equal(index.byIdBytes(idBytes(known.get(name)!), 0)?.name, name, `seed ${seed}`)
  }
  assert.equal(index.size, known.size)
})

test('a topic that is deleted and created again is found as the new one', () => {
  const index = new TopicIndex()
  const old = index.add('t', 'AAAAAAAAAAAAAAAAAAAACQ', 1)
  assert.equal(index.byNameBytes(Buffer.from('t'), 0, 1), old)
  index.remove(old)
  const renewed = index.add('t', 'AAAAAAAAAAAAAAAAAAAACg', 1)
  assert.equal(index.byNameBytes(Buffer.from('t'), 0, 1), renewed)
  assert.throws(() => index.add('t', 'AAAAAAAAAAAAAAAAAAAADA', 1), /exists already/)
})

test('unknown names and ids are not found, whatever their length', () => {
  const index = new TopicIndex()
  assert.equal(index.byNameBytes(Buffer.alloc(30_000, 97), 0, 30_000), undefined)
  assert.equal(index.byNameBytes(Buffer.alloc(0), 0, 0), undefined)
  assert.equal(index.byIdBytes(Buffer.alloc(16), 0), undefined)
})

test('a missing replica has the error code of its reason', () => {
  const index = new TopicIndex()
  const topic = index.add('__consumer_offsets', 'AAAAAAAAAAAAAAAAAAAACQ', 2)
  assert.equal(topic.isInternal, true)
  topic.offline.add(1)
  assert.equal(absenceCode(topic, -1), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  assert.equal(absenceCode(topic, 2), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  assert.equal(absenceCode(topic, 1), ErrorCode.KAFKA_STORAGE_ERROR)
  assert.equal(absenceCode(topic, 0), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

heapTest('the lookup caches keep no slab of the buffer pool, and no removed topic', () => {
  const random = new SeededRandom(1)
  const index = new TopicIndex()
  const addTopics = () => {
    for (let number = 0; number < 1000; number++) {
      const { name, id } = index.add(random.uuid(), random.uuid(), 1)
      index.byNameBytes(Buffer.from(name), 0, name.length)
      index.byIdBytes(idBytes(id), 0)
      // Use up the current slab of Node's buffer pool, as other code would, so that each topic gets a new slab.
      for (let piece = 0; piece < 3; piece++) Buffer.allocUnsafe(4000)
    }
  }
  // Remove the topics in a separate function. Otherwise the test's stack frame would keep the list of topics alive.
  const removeTopics = () => {
    for (const topic of [...index.all()]) index.remove(topic)
  }
  const before = liveMemory()
  addTopics()
  const pinned = liveMemory().arrayBuffers - before.arrayBuffers
  assert.ok(pinned < 100_000, `the topics keep ${pinned} bytes of buffers`)
  removeTopics()
  const left = liveMemory().heapUsed - before.heapUsed
  assert.ok(left < 200_000, `${left} bytes are left of ${index.size} topics`)
})
