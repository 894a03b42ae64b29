import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exposureWarnings, whoCanConnect } from '#src/cli/node/exposure.js'
import { type ConfigChoices, loadConfig } from '#src/cli/node/load-config.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'

function configOf(choices: Partial<ConfigChoices> = {}) {
  const loaded = loadConfig(undefined, { override: {}, ...choices })
  assert.ok(loaded.ok)
  return loaded.config
}

test('the line at the start says who can connect', () => {
  const of = (listeners: string, more = {}) => whoCanConnect(configOf({ override: { listeners, ...more } }))
  assert.equal(whoCanConnect(configOf()), 'open to the network without authentication')
  assert.equal(whoCanConnect(configOf({ host: 'localhost' })), 'open to this machine only')
  assert.equal(of('SSL://:1'), 'open to the network without authentication')
  assert.equal(of('SSL://:1', { 'ssl.client.auth': 'required' }), 'open to the network with authentication')
  assert.equal(of('SASL_SSL://:1,PLAINTEXT://[::1]:2'), 'open to the network with authentication')
  assert.equal(of('SASL_SSL://:1,CONTROLLER://:2'), 'open to the network without authentication')
})

test('only plaintext listeners on a public address without an authorizer cause a warning', async () => {
  const warned = async (address: string, choices?: Partial<ConfigChoices>) => {
    const warnings = await exposureWarnings(configOf(choices), { all: () => ['::1', address], of: async () => address })
    return warnings.map(warning => warning.split(' ')[1])
  }
  for (const address of ['172.32.0.1', '2a00::1']) assert.deepEqual(await warned(address), ['PLAINTEXT', 'CONTROLLER'])
  for (const address of ['10.1.1.1', '172.17.0.2', '192.168.1.1', 'fe80::1', 'fd00::1'])
    assert.deepEqual(await warned(address), [])
  assert.deepEqual(await warned('172.32.0.1', { host: 'localhost' }), [])
  assert.deepEqual(await warned('172.32.0.1', { override: { listeners: 'A://kafka.example:1,SSL://:2' } }), ['A'])
  assert.deepEqual(await warned('172.32.0.1', { override: { 'authorizer.class.name': STANDARD_AUTHORIZER } }), [])
})
