import assert from 'node:assert/strict'
import { test } from 'node:test'
import { clientOf } from '#src/cli/doctor/doctor.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { parseAddress } from '#src/kafka-client/address.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { controllerOptions, hasAuthentication, openListenerFindings } from '#src/tools/doctor/open-listeners.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { diagnose, expectFindings, login, type Properties } from '../../cli/doctor/setups.js'

const NODE = {
  listeners: 'OUT://:9092,IN://localhost:9094,CONTROLLER://localhost:9093',
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'OUT:SASL_PLAINTEXT,IN:PLAINTEXT,TLS:SSL,CONTROLLER:PLAINTEXT',
}
const OPEN = { listeners: 'OUT://:9092,IN://:9094' }
const AUTHORIZER = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:admin' }

const optionsOf = (changes: Properties) => new Map(Object.entries({ ...NODE, ...changes }))

async function problemsOf(changes: Properties, aclsAllow = false): Promise<string> {
  const nodes = new Map([1, 2].map(id => [id, optionsOf(changes)]))
  return (await openListenerFindings(nodes, async () => aclsAllow)).map(({ problem }) => problem).join('\n')
}

test('the doctor names a controller listener that bypasses the SASL of the clients', async context => {
  const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";'
  const options = {
    ...NODE,
    listeners: 'OUT://127.0.0.1:0,IN://127.0.0.1:0,CONTROLLER://0.0.0.0:0',
    'inter.broker.listener.name': 'IN',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.out.plain.sasl.jaas.config': jaas,
  }
  const { port } = await startBrokerFor(context, { options })
  const { problem } = expectFindings(await diagnose(`127.0.0.1:${port}`, login('secret')), 'warning open-listener')
  assert.match(problem, /^Listener CONTROLLER of node 1 .* because there is no authorizer\.$/)
})

test('listeners on loopback, and a cluster without any authentication, are no problem', async () => {
  assert.equal(await problemsOf({}), '')
  assert.equal(hasAuthentication(new Map([[1, optionsOf({ listeners: 'IN://:1,TLS://:2,CONTROLLER://:3' })]])), false)
})

test('TLS counts as authentication only if it requires a client certificate', async () => {
  const tls = { listeners: 'OUT://:9092,TLS://kafka:9095', 'ssl.client.auth': 'requested' }
  assert.match(await problemsOf(tls), /^Listener TLS of nodes 1.* 2 \(port 9095\)/)
  assert.equal(await problemsOf({ ...tls, 'listener.name.tls.ssl.client.auth': 'required' }), '')
})

test('an authorizer closes a listener only if it denies everything to anonymous clients', async () => {
  const open = { ...OPEN, ...AUTHORIZER }
  assert.equal(await problemsOf(open), '')
  assert.match(await problemsOf(open, true), /the permissions of User:ANONYMOUS and User:\*/)
  assert.match(await problemsOf({ ...open, 'super.users': 'User:a; User:ANONYMOUS' }), /is a super user/)
  assert.match(await problemsOf({ ...open, 'allow.everyone.if.no.acl.found': 'true' }), /allow\.everyone/)
})

test('a registry on the network is open if it takes its users from a listener without authentication', async () => {
  const anonymous = { 'http.login.listener.name': 'in' }
  assert.match(await problemsOf({ ...anonymous, 'registry.listener': ':8081' }), /^The schema registry .*port 8081/)
  assert.equal(await problemsOf({ ...anonymous, 'registry.listener': '8081' }), '')
  assert.equal(await problemsOf({ 'registry.listener': ':8081' }), '')
})

test('a dedicated controller is asked for its listeners, or else judged by its address', async context => {
  const visit = { ...(await clientOf(undefined)), stepMs: 10_000, signal: new AbortController().signal }
  const kafka = await startClusterFor(context, { brokers: 1 })
  const { nodeId, bootstrapControllers } = await kafka.addNode({ roles: 'controller' })
  const told = await controllerOptions({ nodeId, ...parseAddress(bootstrapControllers)! }, optionsOf({}), visit)
  assert.deepEqual(
    [told?.get('process.roles'), told?.get('listeners')],
    ['controller', `CONTROLLER://${bootstrapControllers}`],
  )

  const network = { ...createNodeNetwork(), connect: () => Promise.reject(new Error('cannot connect')) }
  const judged = await controllerOptions({ nodeId, host: 'kafka.invalid', port: 9093 }, optionsOf({}), {
    ...visit,
    network,
  })
  assert.equal(judged?.get('listeners'), 'CONTROLLER://kafka.invalid:9093')
})
