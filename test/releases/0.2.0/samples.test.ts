/** Samples of the first release with `ottla cluster --nodes` and seed files. Never change them to make a test pass. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { type TestContext, test } from 'node:test'
import { expectNoAlarm } from '../../harness/false-alarms.js'
import { freePort } from '../../harness/ports.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'
import { watchProcess } from '../../support/system/watched-process.js'
import { eventually } from '../../support/wait.js'
import { checkContents, TOPIC } from '../contents.js'

const FOLDER = 'test/releases/0.2.0'

function start(context: TestContext, ...args: string[]) {
  return watchProcess(context, spawn(process.execPath, ['dist/bundle/main.js', ...args]), 'SIGTERM')
}

/** The archive has nodes.json, and three stopped nodes that ran with `--override log.retention.hours=-1`. */
test('a cluster that is too old for a rolling upgrade stops, upgrades and starts, with all its data', async context => {
  const data = unpackedFolder(context, `${FOLDER}/nodes.tar.gz`)
  const port = await freePort(103)
  const cluster = start(context, 'cluster', '--nodes', '3', '--data', data, '--port', String(port))
  await cluster.printed(/nodes are ready/)
  const bootstrapServers = `localhost:${port}`
  const { ok } = commandsFor({ bootstrapServers })
  // The last batches are hidden until the followers have rejoined the ISR, and the high watermark has passed them.
  await eventually(() => checkContents(bootstrapServers), 60_000)
  assert.match(await ok('configs list --broker 3'), /log\.retention\.hours .* -1/)

  await ok('features upgrade --yes')
  await ok(`produce ${TOPIC}`, { input: 'new\n' })
  assert.match(await ok(`consume ${TOPIC}`), /^new$/m)
  await ok('cluster scrub')
  await cluster.stop()
  expectNoAlarm(cluster.output())
})

test('a seed file gives its topics, records, configs, users and ACLs', async context => {
  const port = await freePort()
  const node = start(
    context,
    ...`start --ephemeral --host 127.0.0.1 --port ${port} --seed ${FOLDER}/seed.yaml`.split(' '),
    '--override=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    '--override=super.users=User:ANONYMOUS',
  )
  await node.printed(/ready in/)
  const { ok, json } = commandsFor({ bootstrapServers: `127.0.0.1:${port}` })
  const { key, value, headers } = await json('consume orders')
  assert.deepEqual([key, value, headers], ['alice', '{"item":"tea","amount":2}', { source: 'seed' }])
  assert.equal(await ok('consume prices'), '3.50\n')
  assert.match(await ok('topics list'), /^orders +3 /m)
  assert.match(await ok('configs list --topic prices'), /cleanup\.policy .* compact/)
  assert.match(await ok('configs list --cluster'), /log\.retention\.ms .* 86400000/)
  assert.match(await ok('users list'), /alice/)
  assert.match(await ok('acls list --principal alice --topic orders-1'), /write/i)
})
