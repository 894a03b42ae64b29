import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestCluster } from './test-cluster.js'

test('options of a group default to those of the broker, and stay within its limits', () => {
  const cluster = new TestCluster({ 'group.share.delivery.count.limit': 7 })
  cluster.setGroupOptions('g', {
    'share.session.timeout.ms': 1,
    'streams.num.standby.replicas': 99,
    'share.renew.acknowledge.enable': false,
  })
  const options = cluster.view.optionsOf('g')
  assert.equal(options['share.delivery.count.limit'], 7)
  assert.equal(options['share.session.timeout.ms'], 45_000)
  assert.equal(options['streams.num.standby.replicas'], 2)
  assert.equal(options['share.renew.acknowledge.enable'], false)
  assert.equal(options['share.auto.offset.reset'], 'latest')
  assert.equal(cluster.view.optionsOf('g'), options)
  cluster.setGroupOptions('g', {})
  assert.equal(cluster.view.optionsOf('g')['share.renew.acknowledge.enable'], true)
})
