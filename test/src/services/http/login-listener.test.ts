import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseLoginListener } from '#src/services/http/login-listener.js'
import { configOf } from '../../cli/node/configs.js'

function chosen(clients: string, brokers: string, more = {}): string {
  const override = {
    listeners: 'BROKERS://localhost:1,CLIENTS://localhost:2,CONTROLLER://localhost:3',
    'listener.security.protocol.map': `CLIENTS:${clients},BROKERS:${brokers},CONTROLLER:PLAINTEXT`,
    'inter.broker.listener.name': 'BROKERS',
    ...more,
  }
  return chooseLoginListener(configOf({ override }), () => null).name
}

test('the most protected listener decides how HTTP clients log in', () => {
  assert.equal(chosen('SASL_PLAINTEXT', 'SSL'), 'CLIENTS')
  assert.equal(chosen('PLAINTEXT', 'SASL_SSL'), 'BROKERS')
  assert.equal(chosen('SSL', 'SSL', { 'listener.name.brokers.ssl.client.auth': 'required' }), 'BROKERS')
  assert.equal(chosen('SSL', 'PLAINTEXT'), 'CLIENTS')
  assert.equal(chosen('SASL_SSL', 'SASL_SSL'), 'CLIENTS')
  assert.equal(chosen('PLAINTEXT', 'PLAINTEXT'), 'BROKERS')
})

test('an option names another listener, but not that of controllers', () => {
  const named = (name: string) => chosen('PLAINTEXT', 'SSL', { 'http.login.listener.name': name })
  assert.equal(named('clients'), 'CLIENTS')
  assert.throws(() => named('CONTROLLER'), /allowed are BROKERS, CLIENTS/)
})
