import assert from 'node:assert/strict'
import { test } from 'node:test'
import { machineAddress } from '#src/cli/node/machine-address.js'

const external = (...addresses: string[]) => addresses.map(address => ({ address, internal: false }))
const lo = [{ address: '127.0.0.1', internal: true }]

test('the address of a real interface is preferred to that of a bridge, and IPv4 to IPv6', () => {
  const docker0 = external('172.17.0.1')
  assert.equal(machineAddress(true, { lo, docker0, eth0: external('2001:db8::1', '192.0.2.1') }), '192.0.2.1')
  assert.equal(machineAddress(false, { lo, docker0, eth0: external('2001:db8::1', '169.254.0.1') }), '172.17.0.1')
  assert.equal(machineAddress(true, { lo, eth0: external('fe80::1', '2001:db8::1') }), '[2001:db8::1]')
})

test('a machine without a network advertises localhost', () => {
  assert.equal(machineAddress(true, { lo }), 'localhost')
})
