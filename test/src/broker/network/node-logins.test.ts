import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { describe, type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ResourceType } from '#src/metadata/image.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { peerFor } from '../../../support/cluster-client.js'
import { clientLogin, nodeLogin, scramLogin, startSaslNodes } from '../../../support/network/sasl-nodes.js'
import { eventually, waitFor } from '../../../support/wait.js'
import { diagnose } from '../../cli/doctor/setups.js'

type Nodes = Awaited<ReturnType<typeof startSaslNodes>>

const SHA_512 = SCRAM_MECHANISMS[1]!
const REFUSED = /POLICY_VIOLATION.*would lock them out.*tls\.md#rotate-the-password-of-the-nodes/

function logIn(t: TestContext, address: string, user: string) {
  return peerFor(t, address, { security: { tls: null, mechanism: scramClient(SHA_512, user, `${user}-secret`) } })
}

test('changing or deleting the password of any node is refused, and changes nothing', async t => {
  const nodes = await startSaslNodes(t, id => scramLogin(id === 3 ? 'node2' : 'admin'))
  const { ok, fails } = nodes.commandsOf('admin')
  const before = await ok('users')
  for (const user of ['admin', 'node2']) {
    await fails(`users set ${user}`, 1, REFUSED, { input: 'other' })
    await nodes.commandsOf('node').fails(`users delete ${user} --yes`, 1, REFUSED)
  }
  assert.equal(await ok('users'), before)

  // Kafka's clients send the plain request, to any listener. Other users in the same request are not affected.
  const credential = { mechanism: SHA_512.type, iterations: 4096, salt: Buffer.of(1), saltedPassword: Buffer.of(2) }
  const request = { deletions: [], upsertions: ['alice', 'node2'].map(name => ({ name, ...credential })) }
  for (const address of [
    nodes.addressOf(1),
    nodes.addressOf(2),
    nodes.addressOf(nodes.broker(1).activeControllerId, true),
  ]) {
    const { results } = await (await logIn(t, address, 'admin')).send(AlterUserScramCredentials, 0, request)
    const codes = Object.fromEntries(results.map(({ user, errorCode }) => [user, errorCode]))
    assert.deepEqual(codes, { alice: ErrorCode.NONE, node2: ErrorCode.POLICY_VIOLATION })
  }

  // An init container sets the same password at each start. The nodes do not use the other mechanism.
  for (const user of ['admin', 'node2']) await ok(`users set ${user} --iterations 5000`, { input: `${user}-secret` })
  await ok('users set admin --mechanism SCRAM-SHA-256', { input: 'other' })
  await ok('users delete admin --mechanism SCRAM-SHA-256 --yes')
  await ok('users delete node --yes')
  await ok('cluster safe-to-stop 3 --wait 1m')
  assert.doesNotMatch(nodes.logOf(3), /cannot open new connections/)
})

test('a single node never logs in, so its password may change', async t => {
  const nodes = await startSaslNodes(t, () => scramLogin('admin'), [1])
  await nodes.commandsOf('admin').ok('users set admin', { input: 'other' })
  await nodes.commandsOf('admin', 'other').ok('cluster safe-to-stop 1 --accept-downtime')
})

test('after a forced change, the node, safe-to-stop and the doctor name the cause until it is undone', async t => {
  const nodes = await startSaslNodes(t, () => scramLogin('node'))
  const { ok, fails } = nodes.commandsOf('admin')
  const cause = /the SCRAM-SHA-512 user "node" has another password/
  const findCauses = async () => (await diagnose(nodes.addressOf(1), clientLogin('admin'))).causes
  await ok('users set node --force', { input: 'other' })
  await ok('users set node', { input: 'other' })
  await nodes.catchUp()

  await waitFor('a log line', () => cause.test(nodes.logOf(2)))
  const { stdout } = await fails('cluster safe-to-stop 2 --wait', 1, /not safe/)
  assert.match(stdout, /^Node 2 could not come back/)
  assert.match(stdout, cause)
  const report = await diagnose(nodes.addressOf(1), clientLogin('admin'))
  assert.match(report.causes.find(({ id }) => id === 'node-locked-out')!.problem, cause)
  assert.deepEqual(report.summary.safeToStop, [])

  const id = nodes.broker(1).activeControllerId === 2 ? 3 : 2
  await nodes.stop(id)
  const starting = nodes.start(id)
  const refused = /error another node refuses this node's SCRAM-SHA-512 login as user "node" on listener CONTROLLER/
  await waitFor('a refused login', () => refused.test(nodes.logOf(id)))
  const [first] = await findCauses()
  assert.equal(first!.id, 'node-login-failed')
  assert.match(first!.problem, new RegExp(`^Node ${id} cannot join.*wrong password for user "node"`))

  await ok('users set node', { input: 'node-secret' })
  await starting
  await ok('cluster safe-to-stop 1 --wait 1m')
  assert.deepEqual(
    (await findCauses()).filter(({ id }) => id.startsWith('node-')),
    [],
  )
})

test('a forced deletion of the user of the nodes closes only its other connections, so it can be undone', async t => {
  const nodes = await startSaslNodes(t, () => scramLogin('node'))
  const { ok, fails } = nodes.commandsOf('admin')
  const strangers = await Promise.all(
    [false, true].map(isController => logIn(t, nodes.addressOf(2, isController), 'node')),
  )
  await ok('users delete node --force --yes')
  await nodes.catchUp()
  await waitFor('closed connections', () => strangers.every(({ isClosed }) => isClosed))
  assert.match((await fails('cluster safe-to-stop 1', 1, /not safe/)).stdout, /"node" does not exist/)
  await ok('users set node', { input: 'node-secret' })
  await ok('cluster safe-to-stop 1 --wait 1m')
})

test('a node that is only a controller protects its password, and reports through the brokers', async t => {
  const nodes = await startSaslNodes(t, id =>
    id === 1
      ? { ...scramLogin('node'), 'process.roles': 'broker' }
      : { ...scramLogin('node2'), 'process.roles': 'controller' },
  )
  const { ok, fails } = nodes.commandsOf('admin')
  await waitFor('two controllers', () => nodes.broker(1).parts!.image().cluster.controllers.size === 2)
  for (const user of ['node', 'node2']) await fails(`users set ${user}`, 1, REFUSED, { input: 'other' })
  await ok('users set node2 --force', { input: 'other' })
  const { stdout } = await fails('cluster safe-to-stop 2 3', 1, /not safe/)
  assert.match(stdout, /^Node 2 (probably )?could not come back.*\nNode 3 (probably )?could not come back/)
  const { findings } = await diagnose(nodes.addressOf(1), clientLogin('admin'))
  assert.match(findings.find(({ id }) => id === 'node-locked-out')!.problem, /"node2" has another password/)
})

/** Sets a dynamic config of node 2. */
async function setOnNode2(t: TestContext, address: string, name: string, value: string | null) {
  const configs = [{ name, value, configOperation: value === null ? 1 : 0 }]
  const request = {
    resources: [{ resourceType: ResourceType.BROKER, resourceName: '2', configs }],
    validateOnly: false,
  }
  const { responses } = await (await logIn(t, address, 'admin')).send(IncrementalAlterConfigs, 1, request)
  return responses[0]!.errorMessage ?? ''
}

test('a node whose stored dynamic config has a wrong password comes back with that of its file', async t => {
  const nodes = await startSaslNodes(
    t,
    id => ({ ...scramLogin('node'), ...(id === 2 && { 'process.roles': 'broker' }) }),
    [1, 2],
  )
  const name = 'listener.name.controller.scram-sha-512.sasl.jaas.config'
  const wrong = scramLogin('node2', 'wrong')[name]!

  // A controller cannot check the configs of another node.
  assert.equal(await setOnNode2(t, nodes.addressOf(1, true), name, wrong), '')
  await nodes.catchUp()
  await nodes.stop(2)
  assert.equal(await setOnNode2(t, nodes.addressOf(1, true), name, null), '')
  await nodes.start(2)
})

test('a dynamic PLAIN config must keep the logins of the other nodes, until they have moved to another', async t => {
  const jaas = (user: string, accepted: string, password = 'secret') =>
    `org.apache.kafka.common.security.plain.PlainLoginModule required username=${user} password=${password} ${accepted};`
  const nodes = await startSaslNodes(t, () => nodeLogin('PLAIN', jaas('node', 'user_node=secret')))
  const change = async (id: number, value: string) => {
    const configs = [{ name: 'listener.name.controller.plain.sasl.jaas.config', configOperation: 0, value }]
    const request = {
      resources: [{ resourceType: ResourceType.BROKER, resourceName: String(id), configs }],
      validateOnly: false,
    }
    const { responses } = await (await logIn(t, nodes.addressOf(id), 'admin')).send(IncrementalAlterConfigs, 1, request)
    await nodes.catchUp()
    return responses[0]!.errorMessage ?? ''
  }
  const [both, onlyNew] = ['user_node=secret user_node2=secret', 'user_node2=secret']
  const leader = nodes.broker(1).activeControllerId
  const ofOthers = /Another node logs in to listener CONTROLLER as user "node"/
  assert.match(await change(leader, jaas('node', 'user_bob=secret')), /would lock the nodes out/)
  assert.match(await change(leader, jaas('node2', onlyNew)), ofOthers)
  assert.match(await change(leader, jaas('node', 'user_node=typo', 'typo')), ofOthers)

  for (const value of [jaas('node', both), jaas('node2', both), jaas('node2', onlyNew)]) {
    for (const id of [1, 2, 3]) assert.equal(await change(id, value), '')
  }
})

/** Runs the steps of a rotation while a client writes. Each record must be acknowledged and stored. */
async function whileWriting(
  nodes: Nodes,
  steps: (roll: (options: Record<string, string>) => Promise<void>) => Promise<void>,
) {
  const { ok } = nodes.commandsOf('admin')
  await ok('topics create orders -p 3 -r 3 -c min.insync.replicas=2')
  const input = new PassThrough()
  const producing = ok('produce orders', { input })
  let count = 0
  const timer = setInterval(() => input.write(`${count++}\n`), 20)
  try {
    await steps(async options => {
      for (const id of [1, 2, 3]) {
        await eventually(() => ok(`cluster safe-to-stop ${id} --wait 1m`))
        await nodes.stop(id)
        await nodes.start(id, options)
      }
    })
  } finally {
    clearInterval(timer)
    input.end()
  }
  await producing
  const values = (await ok('consume orders')).trim().split('\n')
  assert.equal(new Set(values).size, count)
}

// A rolling restart mostly waits, so the two run side by side.
describe('rotations', { concurrency: true }, () => {
  test('the guide rotates a SCRAM password while a client writes', async t => {
    const nodes = await startSaslNodes(t, () => scramLogin('node'))
    const { ok } = nodes.commandsOf('admin')
    await whileWriting(nodes, async roll => {
      await ok('users set node2', { input: 'rotated' })
      await roll(scramLogin('node2', 'rotated'))
      await ok('users delete node --yes')
    })
    await assert.rejects(logIn(t, nodes.addressOf(1), 'node'), /invalid credentials/)
  })

  test('the guide rotates the password of the secured Compose file while a client writes', async t => {
    const jaas = /&nodes-and-admin >-\n([^;]+;)/.exec(readFileSync('docker-compose.secure.yml', 'utf8'))![1]!
    const loginWith = (variables: Record<string, string>) => {
      const all: Record<string, string> = { ADMIN_PASSWORD: 'admin-secret', ...variables }
      const text = jaas.replace(/\$\{(\w+)(?::-([^}]*)|:\?[^}]*)?\}/g, (_, name, fallback) => all[name] ?? fallback)
      return nodeLogin('PLAIN', text.replace(/\s+/g, ' ').trim())
    }
    const nodes = await startSaslNodes(t, () => loginWith({ NODE_PASSWORD: 'old' }))
    await whileWriting(nodes, async roll => {
      await roll(loginWith({ NODE_PASSWORD: 'old', SPARE_PASSWORD: 'new' }))
      await roll(loginWith({ NODE_USER: 'node2', NODE_PASSWORD: 'new', SPARE_USER: 'node', SPARE_PASSWORD: 'old' }))
      await roll(loginWith({ NODE_USER: 'node2', NODE_PASSWORD: 'new' }))
    })
  })
})
