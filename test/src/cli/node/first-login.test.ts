import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { format } from '#src/cli/node/format.js'
import { createLogger } from '#src/cli/node/logger.js'
import { runBroker } from '#src/cli/node/start.js'
import { renderProperties } from '#src/config/properties.js'
import { freePort } from '../../../harness/ports.js'
import { clientLogin } from '../../../support/network/sasl-nodes.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'
import { commandsFor } from '../admin/run.js'
import { configOf } from './configs.js'

function propertiesAfter(heading: string, page: string): string[] {
  const text = readFileSync(`docs/operate/${page}`, 'utf8').split(heading)[1]!
  return [...text.matchAll(/```properties\n([^`]+)```/g)].map(match => match[1]!)
}

/** The node of the security guide, without TLS and on free ports. */
async function guideNode(t: TestContext) {
  const folder = scratchFolder(t)
  const data = join(folder, 'data')
  const port = await freePort(2)
  const secured = propertiesAfter('## Secure one node', 'security.md')[0]!
    .replace(/localhost:909([23])/g, (_, last) => `127.0.0.1:${port + Number(last) - 2}`)
    .replace('log.dirs=data\n', renderProperties([['log.dirs', data]], []))
    .replaceAll('SASL_SSL', 'SASL_PLAINTEXT')
    .replace(/^ssl\..*\n/gm, '')
  const stderr = t.mock.method(process.stderr, 'write', () => true)
  const takeErrors = () => {
    const text = stderr.mock.calls.map(call => call.arguments[0]).join('')
    stderr.mock.resetCalls()
    return text
  }

  /** Starts the node, runs `work` once it is ready, and stops it. */
  const run = async (text: string, work: () => Promise<unknown> = async () => {}, seed?: string) => {
    const config = configOf({}, writeInto(folder, 'server.properties', text))
    const logger = keepingLogger()
    const stop = Promise.withResolvers<string>()
    const stopRequests = { first: stop.promise, second: Promise.withResolvers<void>().promise, ask: stop.resolve }
    let working: Promise<unknown> | undefined
    const onReady = () => {
      working = work().finally(() => stop.resolve('done'))
      working.catch(() => {})
    }
    const logging = { ...(await createLogger('silent', 'text', () => {})), logger, readyLogger: logger }
    const status = await runBroker(config, {}, logging, stopRequests, { onReady, seed })
    await working
    return { status, log: logger.lines.map(({ level, message }) => `${level} ${message}`).join('\n') }
  }
  const formatWith = (credential: string, ignoreFormatted = false) => {
    const options = { override: {}, feature: {}, addScram: [credential], ignoreFormatted }
    return format(writeInto(folder, 'server.properties', secured), options)
  }
  const commandsWith = (text: string) =>
    commandsFor({ bootstrapServers: `127.0.0.1:${port}` }, { OTTLA_COMMAND_CONFIG: writeInto(folder, 'client', text) })
  return { folder, data, secured, run, formatWith, takeErrors, commandsWith }
}

const ADMIN = 'SCRAM-SHA-512=[name=admin,password=admin-secret]'
const ADMIN_CONFIG = renderProperties(Object.entries(clientLogin('admin')), [])

test('a new node that needs SCRAM everywhere does not start before it is formatted with a user', async t => {
  const { data, secured, run, formatWith, takeErrors } = await guideNode(t)
  assert.equal((await run(secured)).status, 1)
  assert.match(takeErrors(), /nobody could log in.*ottla format FILE --add-scram 'SCRAM-SHA-512=\[name=admin,/)
  assert.equal(existsSync(data), false)

  assert.equal(await formatWith(ADMIN), 0)
  assert.equal(takeErrors(), '')
  const { status, log } = await run(secured)
  assert.equal(status, 0)
  assert.doesNotMatch(log, /can log in/)
})

test('a new node starts if a seed file or its controller listener can bring the first user', async t => {
  const seeded = await guideNode(t)
  const seed = writeInto(seeded.folder, 'seed.json', JSON.stringify({ users: { admin: 'admin-secret' } }))
  assert.match((await seeded.run(seeded.secured, undefined, seed)).log, /^(?!.*can log in).*ready in/s)

  const { secured, run } = await guideNode(t)
  const withOpenController = secured
    .replace('CONTROLLER:SASL_PLAINTEXT', 'CONTROLLER:PLAINTEXT')
    .replace(/^listener\.name\.controller\..*\n.*\n/m, '')
  const { status, log } = await run(withOpenController)
  assert.equal(status, 0)
  assert.match(log, /^warn nobody can log in.*through a controller listener/m)
})

for (const [credential, victim] of [
  [ADMIN.replace('512', '256'), 'nobody'],
  [ADMIN.replace('name=admin', 'name=alice'), 'no administrator'],
] as const) {
  test(`a node at which ${victim} can log in says so, and the steps of the manual bring the login back`, async t => {
    const { secured, run, formatWith, takeErrors, commandsWith } = await guideNode(t)
    await formatWith(credential)
    const { log } = await run(secured)
    assert.match(log, new RegExp(`^error ${victim} can log in.*tls.md#recover-a-lost-administrator-login`, 'm'))
    assert.match(log, new RegExp(`ready in.*; ${victim} can log in yet`))

    assert.equal(await formatWith(ADMIN), 1)
    assert.match(takeErrors(), /--add-scram adds no user/)
    assert.equal(await formatWith(ADMIN, true), 0)
    assert.match(takeErrors(), /--add-scram adds no user.*recover-a-lost-administrator-login/)

    const [ofNode, ofClient] = propertiesAfter('### Recover a lost administrator login', 'tls.md')
    const rescue = () => commandsWith(ADMIN_CONFIG + ofClient)
    await run(secured + ofNode, async () => {
      const { stderr } = await rescue().run('users set admin', { input: 'admin-secret' })
      assert.match(stderr, /^Warning: the PLAIN password of admin stays valid/)
    })
    const after = await run(secured, async () => {
      await commandsWith(ADMIN_CONFIG).ok('acls list')
      assert.match((await rescue().run('users')).stderr, /does not accept PLAIN/)
    })
    assert.match(after.log, /^(?!.*can log in).*ready in/s)
  })
}
