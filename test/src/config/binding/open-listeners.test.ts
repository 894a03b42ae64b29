import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ConfigChoices, loadConfig } from '#src/cli/node/load-config.js'

const FILE = 'config/server.properties'
const MAP = 'listener.security.protocol.map'
/** An older copy of the shipped file, with SASL on its client listener. */
const OLDER = {
  listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
  [MAP]: 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
}

/** Returns the listeners that the node binds and its warnings, or the lines with which it refuses to start. */
function started(override: Record<string, string>, file?: string, choices: Partial<ConfigChoices> = {}): string {
  const loaded = loadConfig(file, { ...choices, override })
  if (!loaded.ok) return loaded.lines.join('\n')
  const bound = loaded.config.node.listeners.map(({ name, host, port }) => `${name}://${host ?? ''}:${port}`).join()
  assert.equal(loaded.config.get('listeners').join(), bound)
  return [bound, ...loaded.warnings].join('\n')
}

test('beside authentication, a controller without a host that is known as localhost is bound there', () => {
  const expected = /^PLAINTEXT:..:9092,CONTROLLER:..localhost:9093\nlistener CONTROLLER is bound to localhost instead/
  assert.match(started(OLDER, FILE), expected)
  assert.match(started(OLDER), expected)
  assert.match(
    started({ ...OLDER, [MAP]: 'PLAINTEXT:SSL,CONTROLLER:PLAINTEXT', 'ssl.client.auth': 'required' }),
    expected,
  )
  const dynamic = { 'controller.quorum.bootstrap.servers': 'localhost:9093' }
  const advertised = { 'advertised.listeners': 'PLAINTEXT://kafka:9092,CONTROLLER://localhost:9093' }
  assert.match(started({ ...OLDER, ...dynamic, ...advertised }), expected)
  assert.match(started({ ...OLDER, 'controller.quorum.voters': '1@127.0.0.2:9093' }), /CONTROLLER:..127.0.0.2:9093/)
})

test('a controller listener stays as written if it is secured, needed by others, asked for, or bypasses nothing', () => {
  const changes: readonly Record<string, string>[] = [
    { [MAP]: 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT' },
    { 'controller.quorum.voters': '1@localhost:9093,2@other:9093' },
    { 'advertised.listeners': 'PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093' },
    { 'controller.quorum.voters': '', 'controller.quorum.bootstrap.servers': 'localhost:9093' },
    { listeners: 'PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093', 'advertised.listeners': 'PLAINTEXT://kafka:9092' },
    { [MAP]: 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT' },
  ]
  for (const change of changes)
    assert.equal(started({ ...OLDER, ...change }, FILE), change.listeners ?? OLDER.listeners)
})

test('a listener that is open only because of the derived protocol map stops the start', () => {
  const listeners = 'SASL_SSL://:9092,INSIDE://:9094'
  assert.match(
    started({ listeners }),
    /^listener.security.protocol.map: INSIDE would let anyone in .* INSIDE:PLAINTEXT leaves/,
  )
  assert.match(started({ listeners: 'SASL_SSL://:9092,CONTROLLER://0.0.0.0:9093' }), /CONTROLLER would let anyone in/)
  const written = { listeners, [MAP]: 'SASL_SSL:SASL_SSL,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT' }
  assert.equal(started(written), `${listeners},CONTROLLER://localhost:0`)
  assert.match(started({ listeners: 'SASL_SSL://:9092,INSIDE://localhost:9094' }), /^SASL_SSL:/)
})

test('a default listener that would be open stops the start', () => {
  const cluster = { [MAP]: OLDER[MAP], 'controller.quorum.voters': '1@here:9093,2@there:9093' }
  assert.match(started(cluster), /^listeners: CONTROLLER would let anyone in .* CONTROLLER:..0.0.0.0:9093 opens it$/)
  assert.equal(started({ ...cluster, listeners: OLDER.listeners }), OLDER.listeners)
})

test('--host does not open a listener that bypasses authentication, but it opens one that has it', () => {
  const host = { host: '192.0.2.1' }
  assert.match(
    started({ listeners: 'PLAINTEXT://localhost:1,SASL_SSL://localhost:2' }, undefined, host),
    /PLAINTEXT would let anyone in from the network, although clients must authenticate on SASL_SSL/,
  )
  assert.equal(started({ [MAP]: OLDER[MAP] }, FILE, host), 'PLAINTEXT://192.0.2.1:9092,CONTROLLER://localhost:9093')
})
