import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { WriteShareGroupState } from '#protocol/messages/write-share-group-state.js'
import { SharePositions } from '#src/services/metrics/share-positions.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { batch, change, TOPIC_ID } from '../../coordinator/share/support.js'
import { scrape } from './scrape.js'

test('the lag of a share group leaves out the finished records after its start offset', async t => {
  const broker = await startBrokerFor(t, { options: { 'http.listener': 0 }, records: { jobs: [...'abcdefghij'] } })
  const [address, groupId] = [broker.bootstrapServers, 'workers']
  await askAddress(address, FindCoordinator, { key: groupId }, 3)
  const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 0, startOffset: 1 }] }]
  const { responses } = await askAddress(address, AlterShareGroupOffsets, { groupId, topics })
  const partitions = [{ partition: 0, ...change(2, [batch(4, 6)], { stateEpoch: 99, deliveryCompleteCount: 3 }) }]
  await askAddress(address, WriteShareGroupState, { groupId, topics: [{ topicId: responses[0]!.topicId, partitions }] })
  const series = await scrape(broker)
  assert.equal(series.get('kafka_consumergroup_current_offset{consumergroup="workers",topic="jobs",partition="0"}'), 2)
  assert.equal(series.get('kafka_consumergroup_lag_sum{consumergroup="workers",topic="jobs"}'), 5)
  assert.equal(series.get('ottla_groups{type="share",state="Empty"}'), 1)
})

test('scrapes do not pile up calls to a coordinator that does not answer', () => {
  let calls = 0
  const pending = new Set<string>()
  const groups = [{ type: 'share', groupId: 'workers', partitions: { initialized: new Map([[TOPIC_ID, [0]]]) } }]
  for (let count = 0; count < 3; count++) {
    const positions = new SharePositions({ readSummary: () => new Promise(() => calls++) }, pending)
    Array.from(positions.ask([{ groups }] as never, { byId: () => ({ name: 'jobs' }) } as never))
    assert.deepEqual([calls, ...positions.topics[0]!.partitions], [1, [0, null]])
  }
})
