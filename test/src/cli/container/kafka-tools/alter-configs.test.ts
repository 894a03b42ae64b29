/** The part `tools` of the suite `setups` compares more commands with Kafka's tool. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { renderProperties } from '#src/config/properties.js'
import { startBroker } from '#src/index.js'
import { clientLogin } from '../../../../support/network/sasl-nodes.js'
import { scratchFolder, writeInto } from '../../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { runScript } from './support.js'

const kafka = await startBrokerFor({ after }, { topics: { t: {} } })
const folder = scratchFolder({ after })

const configs = (line: string) =>
  runScript('configs', ['--bootstrap-server', kafka.bootstrapServers, ...line.split(' ')])
const described = async (entity: string) => (await configs(`--describe ${entity}`)).stdout

test('one command sets both SCRAM mechanisms, and succeeds a second time', async () => {
  const both = 'SCRAM-SHA-256=[iterations=8192,password=x],SCRAM-SHA-512=[password=x]'
  for (const entity of ['--entity-type users --entity-name al', '--user al']) {
    const result = await configs(`--alter ${entity} --add-config ${both}`)
    assert.deepEqual(result, { code: 0, stdout: 'Completed updating config for user al.\n', stderr: '' })
  }
  assert.match(await described('--user al'), / are SCRAM-SHA-256=iterations=8192, SCRAM-SHA-512=iterations=4096\n$/)
})

test('a credential from a file is deleted, but only once', async () => {
  writeFileSync(join(folder, 'bo.properties'), 'SCRAM-SHA-512=[password=x]\n')
  assert.equal((await configs(`--alter --user bo --add-config-file ${join(folder, 'bo.properties')}`)).code, 0)
  assert.equal((await configs('--alter --user bo --delete-config SCRAM-SHA-512')).code, 0)
  assert.equal(await described('--user bo'), '')
  assert.equal((await configs('--alter --user bo --delete-config SCRAM-SHA-512')).code, 1)
})

test('the credential of the caller is deleted only with --force, and a change names the one that stays', async () => {
  await using secured = await startBroker({
    users: { admin: 'admin-secret' },
    options: { 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' },
  })
  const file = writeInto(folder, 'admin.properties', renderProperties(Object.entries(clientLogin('admin')), []))
  const alter = (...words: string[]) =>
    runScript('configs', [
      '--bootstrap-server',
      secured.bootstrapServers,
      '--command-config',
      file,
      '--alter',
      '--user',
      'admin',
      ...words,
    ])
  assert.match(
    (await alter('--add-config', 'SCRAM-SHA-256=[password=x]')).stderr,
    /SCRAM-SHA-512 password of admin is unchanged/,
  )
  assert.match((await alter('--delete-config', 'SCRAM-SHA-512')).stderr, /could not log in again.*--force/)
  assert.equal((await alter('--delete-config', 'SCRAM-SHA-512', '--force')).code, 0)
})

test('a mistake changes nothing, and its message has no part of the password', async () => {
  for (const mistake of [
    '--user cy --add-config SCRAM-SHA-256=[password=hunter],SCRAM-SHA-512=[iterations=1,password=hunter]',
    '--user cy --add-config SCRAM-SHA-256=[password=hunter],producer_byte_rate=1',
    '--user cy --add-config SCRAM-SHA-265=[password=hunter]',
    '--user cy --add-config SCRAM-SHA-256=[name=cy,password=hunter]',
    '--user cy --add-config SCRAM-SHA-256=[password=hunter',
    '--user cy --add-config SCRAM-SHA-256=[password=a hunter]',
    '--user cy --add-config SCRAM-SHA-256=[password=a -hunter]',
    '--user cy --add-config SCRAM-SHA-256=[password=a],hunter=b]',
    '--user cy --add-config-file SCRAM-SHA-256=[password=hunter]',
    '--user cy --delete-config SCRAM-SHA-256=[password=hunter]',
    '--user --add-config SCRAM-SHA-256=[password=hunter]',
    '--user-defaults --add-config SCRAM-SHA-256=[password=hunter]',
    '--broker 1 --add-config SCRAM-SHA-256=[password=hunter]',
  ]) {
    const { code, stdout, stderr } = await configs(`--alter ${mistake}`)
    assert.deepEqual({ code, stdout }, { code: 1, stdout: '' }, mistake)
    assert.doesNotMatch(stderr, /hunter/, mistake)
  }
  assert.equal(await described('--user cy'), '')
})

test('iterations after the password belong to the password, as in Kafka, and get a warning', async () => {
  const { stderr } = await configs('--alter --user di --add-config SCRAM-SHA-256=[password=x,iterations=8192]')
  assert.match(stderr, /^Warning: all that follows password= is the password/)
})

test('quotas are set and deleted', async () => {
  const entity = '--entity-type users --entity-default --entity-type clients --entity-name c'
  const { stdout } = await configs(`--alter ${entity} --add-config producer_byte_rate=1,consumer_byte_rate=2`)
  assert.equal(stdout, 'Completed updating default config for users in the cluster.\n')
  await configs(`--alter ${entity} --delete-config producer_byte_rate`)
  assert.match(await described(entity), / are consumer_byte_rate=2\.0\n$/)
})

test('configs of topics and brokers are set and deleted', async () => {
  await configs('--alter --topic t --add-config cleanup.policy=[compact,delete],retention.ms=5000')
  await configs('--alter --topic t --delete-config retention.ms')
  assert.match(await described('--topic t'), /are:\n {2}cleanup\.policy=compact,delete .*\n$/)
  await configs('--alter --broker 1 --add-config log.retention.ms=99999999')
  assert.match(await described('--broker 1'), /log\.retention\.ms=99999999/)
})

test('a missing topic fails at once, and an unknown broker config gets a warning', async () => {
  assert.match((await configs('--alter --topic absent --add-config retention.ms=1')).stderr, /does not exist/)
  assert.match(
    (await configs('--alter --broker-defaults --add-config log.retention.mss=1')).stderr,
    /^Warning: log\.retention\.mss has no effect/,
  )
})

test('a password that may contain the iterations replaces no other, except with --force', async () => {
  await configs('--alter --user ed --add-config SCRAM-SHA-256=[iterations=5000,password=x]')
  const line = '--alter --user ed --add-config SCRAM-SHA-256=[password=x,iterations=8192]'
  assert.match((await configs(line)).stderr, /nothing was changed: all that follows password=.*--force/)
  assert.match(await described('--user ed'), /5000/)
  assert.equal((await configs(`${line} --force`)).code, 0)
})
