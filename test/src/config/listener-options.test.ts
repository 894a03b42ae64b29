import assert from 'node:assert/strict'
import { test } from 'node:test'
import { optionOfVariable } from '#src/config/sources.js'
import { startWarnings } from '#src/config/warnings.js'
import { startBroker } from '#src/index.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { commandsFor } from '../cli/admin/run.js'
import { diagnose } from '../cli/doctor/setups.js'
import { nodeConfig } from '../controller/support.js'

/**
 * A broker without the controller role.
 * It still reads the controller listener's configs, to connect to controllers.
 */
const broker = nodeConfig({
  'process.roles': 'broker',
  'node.id': '2',
  listeners: 'PLAINTEXT://:9092,EXT://:9094,SASL_SSL://:9095',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,EXT:SSL,SASL_SSL:SASL_SSL,OTHER:SSL',
})

function warningFor(name: string, value = '1'): string {
  return startWarnings(broker, new Map([[name, value]]), new Map()).join()
}

test('a prefix that matches no listener of the node causes a warning', () => {
  for (const [prefix, reason] of [
    ['EXT', /no effect: write the name of the listener in lower case/],
    ['external', /no effect: node 2 has no such listener, only plaintext, ext, sasl_ssl, controller$/],
    ['other', /no such listener/],
    ['plaintext', /no effect: listener PLAINTEXT does not use TLS/],
  ] as const) {
    assert.match(warningFor(`listener.name.${prefix}.ssl.client.auth`, 'required'), reason)
  }
  assert.match(warningFor('listener.name.ext.plain.sasl.jaas.config'), /listener EXT does not use SASL/)
  assert.match(warningFor('listener.name.sasl_ssl.PLAIN.sasl.jaas.config'), /the mechanism must be one of plain, /)
})

test('a variable of the image causes a warning only if its option has no effect', () => {
  const warningOf = (rest: string) => warningFor(optionOfVariable(`KAFKA_LISTENER_NAME_${rest}`)!)
  for (const rest of [
    'EXT_SSL_KEYSTORE_LOCATION',
    'CONTROLLER_SSL_TRUSTSTORE_LOCATION',
    'PLAINTEXT_MAX_CONNECTIONS',
    'PLAINTEXT_MAX_CONNECTION_CREATION_RATE',
    'SASL__SSL_SASL_ENABLED_MECHANISMS',
    'SASL__SSL_SCRAM___SHA___512_SASL_JAAS_CONFIG',
    'SASL__SSL_OAUTHBEARER_CONNECTIONS_MAX_REAUTH_MS',
    'SASL__SSL_OAUTHBEARER_SASL_OAUTHBEARER_EXPECTED_AUDIENCE',
  ]) {
    assert.equal(warningOf(rest), '', rest)
  }
  assert.match(warningOf('SASL_SSL_PLAIN_SASL_JAAS_CONFIG'), /is named sasl_ssl, which is SASL__SSL in an environment/)
  assert.match(warningOf('SASL__SSL_SCRAM_SHA_512_SASL_JAAS_CONFIG'), /the mechanism must be one of/)
})

test('an option that is not read per listener causes a warning if it has a prefix', () => {
  for (const option of [
    'connections.max.idle.ms',
    'max.connections.per.ip',
    'log.retention.ms',
    'sasl.mechanism.inter.broker.protocol',
  ]) {
    assert.match(
      warningFor(`listener.name.sasl_ssl.${option}`),
      /no effect: this config cannot be set for one listener/,
    )
  }
  assert.match(warningFor('listener.name.sasl_ssl.plain.sasl.enabled.mechanisms'), /cannot be set for one mechanism/)
})

test('the commands, the doctor and the log report such options, and the log does so once', async () => {
  const logger = keepingLogger()
  const ofFile = 'listener.name.PLAINTEXT.max.connections'
  await using kafka = await startBroker({ logger, options: { [ofFile]: '500' } })
  const { ok, run } = commandsFor(kafka)
  const dynamic = ['listener.name.nosuch.max.connections', 'listener.name.plaintext.max.connections.per.ip']
  assert.match(await ok(`configs set --broker 1 ${dynamic[0]}=50`), /has no effect/)
  assert.match(await ok(`configs set --broker 1 ${dynamic[1]}=50`), /has no effect/)
  assert.equal((await run('configs set --broker 1 listener.name.plaintext.max.connections=500')).stderr, '')

  const listed = await ok('configs list --broker 1')
  const { findings } = await diagnose(kafka.bootstrapServers)
  const ignored = findings.filter(({ id }) => id === 'ignored-setting').map(({ problem }) => problem.split(' ')[0])
  assert.deepEqual(ignored.sort(), [ofFile, ...dynamic])
  for (const name of [ofFile, ...dynamic]) assert.match(listed, new RegExp(`^${name} .* no effect$`, 'm'))
  for (const name of dynamic) assert.equal(logger.lines.filter(({ message }) => message.includes(name)).length, 1)
})
