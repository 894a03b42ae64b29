import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { describe } from '#src/coordinator/group/streams/describe.js'
import { updateDescription } from '#src/coordinator/group/streams/topology-description.js'
import { IN_MEMORY_PLUGIN, node } from '../../../../support/streams-topologies.js'
import { StreamsShard, streamsCluster } from './streams-shard.js'

const withPlugin = () =>
  new StreamsShard(streamsCluster({ 'topology.description.plugin.class': IN_MEMORY_PLUGIN }), [], 50_000)

function update(shard: StreamsShard, only: ReturnType<typeof node>): void {
  const topologyDescription = { subtopologies: [{ subtopologyId: '0', nodes: [only] }], globalStores: [] }
  shard.run(turn => updateDescription(turn, { groupId: 'app', memberId: 'a', topologyEpoch: 0, topologyDescription }))
}

test('the description is requested with growing pauses, and only with the plugin', () => {
  assert.equal(new StreamsShard().join('a').topologyDescriptionRequired, false)
  const shard = withPlugin()
  const requestedAt: number[] = []
  for (let seconds = 0; seconds < 300; seconds += 10) {
    if (shard.join('a').topologyDescriptionRequired) requestedAt.push(seconds)
    shard.advance(10_000)
  }
  assert.deepEqual(requestedAt, [0, 30, 90, 210])
})

test('a valid description is kept, and a new coordinator requests it again', () => {
  const shard = withPlugin()
  shard.join('a')
  update(shard, node('out', 3))
  assert.throws(() => update(shard, node('odd', 4)), { code: ErrorCode.INVALID_REQUEST })
  assert.throws(() => update(shard, node('x'.repeat(30_000), 1)), { code: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  assert.deepEqual(shard.run(turn => describe(turn, 'app', true)).topologyDescription?.subtopologies?.[0]?.nodes, [
    { name: 'out', nodeType: 3, sourceTopics: [], sinkTopic: 'out', stores: [], successors: ['b', 'a'] },
  ])
  shard.advance(30_000)
  assert.equal(shard.beat('a').topologyDescriptionRequired, false)
  assert.equal(shard.reloaded().beat('a').topologyDescriptionRequired, true)
})
