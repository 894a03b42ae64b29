import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { startVirtualNode } from '../../support/virtual-node.js'

test('a stopping node that has left the quorum returns BROKER_NOT_AVAILABLE', async t => {
  const { broker, ask, connect } = await startVirtualNode(t, {}, new SimDisk())
  broker.parts!.quorum.abandon()
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const { errorCode } = await ask(connect(), DescribeQuorum, 2, { topics })
  assert.equal(errorName(errorCode), 'BROKER_NOT_AVAILABLE')
})
