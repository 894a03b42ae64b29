import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AddressOverrides } from '#src/broker/network/address-overrides.js'
import { FakeNetwork } from '../../../support/network/fake-network.js'
import { nodeConfig } from '../../controller/support.js'

test('a host that cannot be resolved does not take the limits of the others with it', async () => {
  const addresses = new Map([['known', '10.0.0.1']])
  const addressOf = async (host: string) => addresses.get(host) ?? Promise.reject(new Error(`${host}: unknown`))
  const overrides = new AddressOverrides(Object.assign(new FakeNetwork(), { addressOf }))
  const config = nodeConfig({ 'max.connections.per.ip.overrides': 'late:5,known:0' })
  await assert.rejects(overrides.update(config), /overrides: late: unknown/)
  assert.deepEqual([...overrides.byAddress], [['10.0.0.1', 0]])
  addresses.set('late', '10.0.0.2')
  await overrides.update(config)
  assert.equal(overrides.byAddress.get('10.0.0.2'), 5)
})
