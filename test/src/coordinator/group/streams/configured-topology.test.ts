import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ApiError, ErrorCode } from '#protocol/errors.js'
import { configureTopology } from '#src/coordinator/group/streams/configured-topology.js'
import { SUBTOPOLOGIES_MAX } from '#src/coordinator/group/streams/request.js'
import { indexTopology, inputsOf, type Subtopology } from '#src/coordinator/group/streams/topology.js'
import { randomFor } from '../../../../support/random.js'
import { internal, joined, joining, randomSubtopologies, subtopology } from '../../../../support/streams-topologies.js'
import { StreamsShard } from './streams-shard.js'

const SOURCES = new Map(Object.entries({ two: 2, three: 3, huge: 200_000 }))
const configure = (subtopologies: Subtopology[]) =>
  configureTopology(indexTopology({ epoch: 0, subtopologies }), name => SOURCES.get(name))
const countsOf = ({ missingTopics }: ReturnType<typeof configure>) =>
  Object.fromEntries(missingTopics.map(({ name, partitions }) => [name, partitions]))

test('a repartition topic follows its writer, its own setting or its join; a changelog follows the tasks', () => {
  const app = (partitions: number, more = {}) =>
    configure([
      subtopology('0', ['three'], { repartitionSinkTopics: ['by-key'] }),
      subtopology('1', ['two'], {
        repartitionSourceTopics: [internal('by-key', { partitions })],
        stateChangelogTopics: [internal('log')],
        ...more,
      }),
    ])
  assert.deepEqual(countsOf(app(0)), { 'by-key': 3, log: 3 })
  assert.deepEqual(countsOf(app(1)), { 'by-key': 1, log: 2 })
  assert.deepEqual(countsOf(app(0, joined([0], [0]))), { 'by-key': 2, log: 2 })
  assert.match(app(5, joined([0], [0])).problem!.statusDetail, /\[5\] of repartition topic \[by-key\] doesn't match/)
})

test('the longest chain of subtopologies works; more subtopologies or too many tasks are refused', () => {
  const chain = Array.from({ length: SUBTOPOLOGIES_MAX + 1 }, (_, n) =>
    subtopology(String(n), n === 0 ? ['two'] : [], {
      repartitionSourceTopics: n === 0 ? [] : [internal(`r${n}`)],
      repartitionSinkTopics: [`r${n + 1}`],
    }),
  )
  assert.equal(configure(chain.slice(0, -1)).taskCount, 2 * SUBTOPOLOGIES_MAX)
  assert.throws(() => new StreamsShard().join('a', joining(chain)), /The limit is 10000/)
  assert.throws(() => configure([subtopology('0', ['huge']), subtopology('1', ['huge'])]), /400000 tasks/)
})

test('a random topology is refused, or has a task and a changelog partition for each input partition', t => {
  const random = randomFor(t)
  let checked = 0
  for (let round = 0; round < 1000; round++) {
    let result: ReturnType<typeof configure>
    try {
      result = configure(
        randomSubtopologies(random, ['two', 'three'], (name, partitions) => internal(name, { partitions })),
      )
    } catch (error) {
      assert.equal((error as ApiError).code, ErrorCode.STREAMS_INVALID_TOPOLOGY)
      continue
    }
    const counts = countsOf(result)
    for (const each of result.subtopologies.values()) {
      assert.equal(each.taskCount, Math.max(...inputsOf(each).map(name => SOURCES.get(name) ?? counts[name]!)))
      for (const { name } of each.stateChangelogTopics) assert.equal(counts[name], each.taskCount)
      checked++
    }
  }
  assert.ok(checked > 500)
})
