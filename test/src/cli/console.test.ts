import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { bearer, webCall } from '../../support/web-call.js'

const OTTLA = 'dist/bundle/main.cjs'
const COMMAND = [OTTLA, 'console']

test('a console with the credentials of a file asks for the token that it prints', { timeout: 60_000 }, async t => {
  const options = { 'console.cluster.name': 'prod-eu' }
  await using kafka = await startBroker({ registry: true, users: { alice: 'a' }, options })
  const path = scratchFolder(t)
  const lines = [
    `bootstrap.servers=${kafka.bootstrapServers}`,
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN',
    'sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="a";',
    `schema.registry.url=${kafka.registryUrl}/`,
    'basic.auth.user.info=alice:a',
  ]
  writeFileSync(`${path}/client.properties`, `\ufeff${lines.join('\r\n')}`)
  const child = spawn(process.execPath, [...COMMAND, '--listen', '0', '--command-config', `${path}/client.properties`])
  t.after(() => child.kill())
  const [, url, token] = /console on (\S+)\s+log in with the token (\S+)/.exec(
    String(await once(child.stdout, 'data')),
  )!
  assert.equal((await webCall(`${url}/api/groups`)).status, 401)
  assert.equal((await webCall(`${url}/api/session`)).body.clusterName, 'prod-eu')
  const session = bearer((await webCall(`${url}/api/session`, {}, { token })).body.key)
  for (const area of ['groups', 'schemas']) assert.equal((await webCall(`${url}/api/${area}`, session)).status, 200)
  child.kill()
  assert.deepEqual(await once(child, 'exit'), [0, null])
})

test("a profile's name ranks above console.cluster.name", { timeout: 60_000 }, async t => {
  await using kafka = await startBroker({ options: { 'console.cluster.name': 'prod-eu' } })
  const env = { ...process.env, OTTLA_CONFIG_DIR: scratchFolder(t) }
  const adding = spawn(process.execPath, [OTTLA, 'profiles', 'add', 'shop', '-b', kafka.bootstrapServers], { env })
  assert.deepEqual(await once(adding, 'exit'), [0, null])

  const child = spawn(process.execPath, [...COMMAND, '--listen', '0', '--profile', 'shop'], { env })
  t.after(() => child.kill())
  const [, url] = /console on (\S+)/.exec(String(await once(child.stdout, 'data')))!
  assert.equal((await webCall(`${url}/api/session`)).body.clusterName, 'shop')
})

test('a console without a token answers to the names of --allowed-hosts', { timeout: 60_000 }, async t => {
  await using kafka = await startBroker()
  const flags = ['--listen', '0', '--allowed-hosts', 'other.example,proxy.example']
  const child = spawn(process.execPath, [...COMMAND, kafka.bootstrapServers, ...flags])
  t.after(() => child.kill())
  const [, url] = /console on (\S+)/.exec(String(await once(child.stdout, 'data')))!
  const callAs = (host: string) => webCall(`${url}/api/session`, { headers: { host } })
  assert.equal((await callAs('proxy.example')).status, 200)
  assert.match(String((await callAs('site.example')).body.error), /add it to the flag --allowed-hosts/)
})

test('mistakes end the command with a message', async () => {
  const gone = await startBroker()
  await gone.close()
  const outcomeOf = (...args: string[]) => {
    const { status, stderr } = spawnSync(process.execPath, [...COMMAND, gone.bootstrapServers, ...args], {
      timeout: 60_000,
    })
    return `${status} ${stderr}`
  }
  assert.match(outcomeOf(), /^3 ottla: cannot connect/)
  assert.match(outcomeOf('--listen', 'here'), /^2 ottla: --listen 'here': allowed is a port/)
  assert.match(outcomeOf('--cluster-name', 'x'.repeat(65)), /^2 ottla: --cluster-name: the name may have at most 64/)
  assert.match(outcomeOf('--registry', 'ftp://localhost'), /^2 ottla: --registry: allowed is a URL/)
  assert.match(outcomeOf('--registry', 'http://a:b@localhost'), /^2 ottla: --registry: put credentials into/)
})
