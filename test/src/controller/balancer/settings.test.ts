import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readBalanceSettings } from '#src/controller/balancer/settings.js'
import { nodeConfig } from '../support.js'

test('automatic balancing is off by default', () => {
  assert.equal(readBalanceSettings(nodeConfig()).isEnabled, false)
})

test('the options can be set for the whole cluster while it runs, and a timeout of -1 never expires', () => {
  const cluster = new Map([
    ['auto.balance.enable', 'true'],
    ['auto.balance.node.timeout.ms', '-1'],
  ])
  const { isEnabled, nodeTimeoutMs } = readBalanceSettings(nodeConfig().withDynamic(cluster, new Map()).config)
  assert.deepEqual({ isEnabled, nodeTimeoutMs }, { isEnabled: true, nodeTimeoutMs: Infinity })
})
