import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildConfig } from '#src/cli/node/load-config.js'
import { imageProfile } from '#src/config/profiles.js'
import { parseAddress } from '#src/services/http/address.js'
import { readHttpSettings, readOtlpUrl } from '#src/services/http/settings.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

function configWith(options: Readonly<Record<string, string>>) {
  const loaded = buildConfig([], { ...imageProfile, ...options })
  assert.ok(loaded.ok)
  return loaded.config
}

function addressOf(options: Readonly<Record<string, string>>, isImage = false): string {
  const settings = readHttpSettings(configWith(options), isImage)
  return settings === null ? 'off' : `${settings.host}:${settings.port}${settings.isOptional ? ' if free' : ''}`
}

test('outside the image, the server is off, and a port means loopback', () => {
  assert.equal(addressOf({}), 'off')
  assert.equal(addressOf({ 'http.listener': '8080' }), '127.0.0.1:8080')
  assert.equal(addressOf({ 'http.listener': ':8080' }), ':8080')
  assert.equal(addressOf({ 'http.listener': '[::1]:8080' }), '::1:8080')
})

test('the image listens no wider than Kafka does, and leaves its port to a Kafka listener', () => {
  assert.equal(addressOf({}, true), ':9404 if free')
  assert.equal(addressOf({ 'http.controls.enable': 'true' }, true), ':9404')
  assert.equal(addressOf({ 'http.listener': '8080' }, true), ':8080')
  assert.equal(addressOf({ 'http.listener': '' }, true), 'off')
  assert.equal(addressOf({ listeners: 'PLAINTEXT://:9404,CONTROLLER://:9093' }, true), 'off')
  assert.equal(
    addressOf({ listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093' }, true),
    '127.0.0.1:9404 if free',
  )
  assert.equal(
    addressOf({ listeners: 'PLAINTEXT://kafka:9092,CONTROLLER://localhost:9093' }, true),
    'kafka:9404 if free',
  )
})

test('invalid and unsafe settings are explained', () => {
  assert.throws(() => addressOf({ 'http.listener': 'http://a:1' }), /expected a port/)
  assert.throws(() => addressOf({ 'http.listener': '9092' }), /the listener PLAINTEXT has this port/)
  assert.throws(() => addressOf({ 'http.controls.enable': 'true' }), /add --http 9404/)
  assert.throws(() => addressOf({ 'http.token': 'two words' }, true), /^Error: http.token: expected ASCII/)
  const secured = {
    'http.controls.enable': 'true',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  }
  assert.throws(() => addressOf(secured, true), /set http.token/)
  assert.equal(addressOf({ ...secured, 'http.token': 'secret' }, true), ':9404')
  const urlOf = (text: string) => readOtlpUrl(configWith({ 'metrics.otlp.endpoint': text }))
  assert.throws(() => urlOf('localhost:4318'), /expected a URL/)
  assert.throws(() => urlOf('http://a:b@localhost'), /OTEL_EXPORTER_OTLP_HEADERS/)
})

const seed = testSeed()
test(`a random text is refused or is a valid address (SEED=${seed})`, () => {
  const random = new SeededRandom(seed)
  const pieces = [':', '[', ']', '::1', '6553', '6', '0', 'a', '-', '.', ' ', '\n']
  for (let i = 0; i < 5000; i++) {
    const text = Array.from({ length: random.below(6) }, () => random.pick(pieces)).join('')
    const address = parseAddress(text, '')
    if (address === null) continue
    assert.ok(address.port <= 65535 && text.endsWith(String(address.port)) && !/[\s[\]]/.test(address.host), text)
  }
})
