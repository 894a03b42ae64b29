import assert from 'node:assert/strict'
import { test } from 'node:test'
import { accessOf, bypassWarnings, describeAccess, exposureWarnings } from '#src/cli/node/exposure.js'
import type { ConfigChoices } from '#src/cli/node/load-config.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { configOf } from './configs.js'

const lineOf = (choices?: Partial<ConfigChoices>, withHint = false) =>
  describeAccess([accessOf(configOf(choices))], withHint)

test('the line at the start says who can connect', () => {
  const of = (listeners: string, more = {}) => lineOf({ override: { listeners, ...more } })
  const butLocal = 'open to the network with authentication, and to all users of this machine without it'
  const allSecured = { 'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL' }
  assert.equal(lineOf(), 'open to this machine only, and to all its users')
  assert.equal(lineOf({ host: '0.0.0.0' }), 'open to the network without authentication')
  assert.equal(
    lineOf({ registry: ':8081', console: '8080' }),
    'open to this machine only, and to all its users, but schema registry to the network',
  )
  assert.equal(of('SSL://:1'), 'open to the network without authentication')
  assert.equal(of('SSL://:1', { 'ssl.client.auth': 'required' }), butLocal)
  assert.equal(of('SASL_SSL://:1,PLAINTEXT://[::1]:2'), butLocal)
  assert.equal(of('SASL_SSL://:1,PLAINTEXT://:2'), 'open to the network without authentication')
  const openRegistry = { 'registry.listener': ':3', 'http.login.listener.name': 'plaintext' }
  assert.equal(of('SASL_SSL://:1,PLAINTEXT://[::1]:2', openRegistry), 'open to the network without authentication')
  assert.equal(of('SASL_SSL://:1', allSecured), 'open to the network with authentication')
  assert.equal(of('SASL_SSL://localhost:1', allSecured), 'open to this machine only, with authentication')
})

test('the line at the start says how to change that', () => {
  assert.match(lineOf({}, true), /\(for clients in containers or on other machines, use --host 0.0.0.0\)$/)
  assert.match(lineOf({ host: '192.0.2.1' }, true), /\(to close it, use --host localhost\)$/)
  assert.match(lineOf({ override: { listeners: 'PLAINTEXT://:1' } }, true), /set advertised.listeners to an address/)
})

test('a listener that bypasses the authentication of another causes a warning', () => {
  const of = (listeners: string, more = {}) => bypassWarnings(configOf({ override: { listeners, ...more } })).join()
  const authorizer = { 'authorizer.class.name': STANDARD_AUTHORIZER }
  assert.match(of('SASL_SSL://:1,SSL://:2'), /^listener SSL lets anyone in .* port 2, .*: there is no authorizer/)
  assert.match(of('SASL_SSL://:1,PLAINTEXT://:2', authorizer), /Only ACLs hold back/)
  assert.match(
    of('SASL_SSL://:1,PLAINTEXT://:2', { ...authorizer, 'super.users': 'User:ANONYMOUS' }),
    /is a super user/,
  )
  assert.equal(of('SASL_SSL://:1,PLAINTEXT://localhost:2'), '')
  assert.equal(of('SSL://:1,PLAINTEXT://:2'), '')
})

test('only plaintext listeners on a public address without an authorizer cause a warning', async () => {
  const warned = async (address: string, choices?: Partial<ConfigChoices>) => {
    const warnings = await exposureWarnings(configOf(choices), { all: () => ['::1', address], of: async () => address })
    return warnings.map(warning => warning.split(' ')[1])
  }
  const open = { override: { listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093' } }
  for (const address of ['172.32.0.1', '2a00::1'])
    assert.deepEqual(await warned(address, open), ['PLAINTEXT', 'CONTROLLER'])
  for (const address of ['10.1.1.1', '172.17.0.2', '192.168.1.1', 'fe80::1', 'fd00::1'])
    assert.deepEqual(await warned(address, open), [])
  assert.deepEqual(await warned('172.32.0.1'), [])
  assert.deepEqual(await warned('172.32.0.1', { override: { listeners: 'A://kafka.example:1,SSL://:2' } }), ['A'])
  assert.deepEqual(
    await warned('172.32.0.1', { override: { ...open.override, 'authorizer.class.name': STANDARD_AUTHORIZER } }),
    [],
  )
})

test('a dedicated controller and its brokers warn if its listener bypasses the authentication of theirs', () => {
  const of = (roles: string, listeners: string, voter: string, protocol = 'PLAINTEXT') => {
    const override = {
      'process.roles': roles,
      listeners,
      'controller.quorum.voters': voter,
      'listener.security.protocol.map': `CONTROLLER:${protocol},CLIENT:SASL_SSL`,
      'inter.broker.listener.name': 'CLIENT',
    }
    return bypassWarnings(configOf({ override })).join()
  }
  assert.match(of('controller', 'CONTROLLER://:1', '1@a.example:1'), /^listener CONTROLLER lets .* although CLIENT/)
  assert.match(of('broker', 'CLIENT://:2', '2@a.example:1'), /^listener CONTROLLER of the controllers lets anyone in/)
  assert.equal(of('controller', 'CONTROLLER://:1', '1@a.example:1', 'SASL_SSL'), '')
  assert.equal(of('broker', 'CLIENT://:2', '2@a.example:1', 'SSL'), '')
  assert.equal(of('broker', 'CLIENT://:2', '2@localhost:1'), '')
})
