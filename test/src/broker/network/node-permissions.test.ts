import assert from 'node:assert/strict'
import { test } from 'node:test'
import { clientLogin, scramLogin, startSaslNodes } from '../../../support/network/sasl-nodes.js'
import { eventually, waitFor } from '../../../support/wait.js'
import { diagnose } from '../../cli/doctor/setups.js'

const OPEN = { 'allow.everyone.if.no.acl.found': 'true' }
const FIRST_ACL = 'acls create --principal admin --cluster --operation alter,describe'

/** The configs of a node whose controller listener is still PLAINTEXT. */
function halfSecured(superUsers: string) {
  const login = Object.entries(scramLogin('node')).filter(([name]) => !name.includes('controller'))
  const protocols = 'CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT'
  return {
    ...Object.fromEntries(login),
    ...OPEN,
    'listener.security.protocol.map': protocols,
    'super.users': superUsers,
  }
}

test('anonymous voters that are no super users are reported, and the first ACL cannot end their quorum', async t => {
  const nodes = await startSaslNodes(t, () => halfSecured('User:admin;User:node;User:ANONYMOUS'))
  const { ok, fails } = nodes.commandsOf('admin')
  const findWarning = async () => {
    const { findings } = await diagnose(nodes.addressOf(1), clientLogin('admin'))
    return findings.find(({ id }) => id === 'voter-not-super-user')?.problem
  }
  assert.equal(await findWarning(), undefined)
  assert.doesNotMatch(nodes.logOf(1), /super\.users/)
  for (const id of [1, 2, 3]) {
    await nodes.stop(id)
    await nodes.start(id, halfSecured('User:admin;User:node'))
  }

  await fails(FIRST_ACL, 1, /POLICY_VIOLATION.* as User:ANONYMOUS on listener CONTROLLER.*super\.users/)
  await ok('topics create orders')
  await ok('acls create --principal alice --producer --topic orders')

  assert.match(nodes.logOf(1), /warn this voter connects to the others as User:ANONYMOUS/)
  assert.match((await findWarning())!, /super\.users lacks User:ANONYMOUS, the principal of nodes 1, 2 and 3/)
  await ok('cluster safe-to-stop 1 --wait 1m')
  assert.match((await fails('cluster safe-to-stop 1 2', 1, /not safe/)).stdout, /quorum could not form again/)

  await ok('acls create --principal ANONYMOUS --cluster --operation cluster-action')
  await ok(FIRST_ACL)
  await fails('acls delete --principal ANONYMOUS --yes --force', 1, /would lose CLUSTER_ACTION/)
})

test('brokers protect their inter-broker principal, which a separate controller cannot see', async t => {
  const nodes = await startSaslNodes(t, id => {
    const { 'listener.name.client.scram-sha-512.sasl.jaas.config': jaas } = scramLogin('node2')
    const common = { ...scramLogin('node'), ...OPEN, 'super.users': 'User:admin;User:node' }
    if (id === 3) return { ...common, 'process.roles': 'controller' }
    return { ...common, 'process.roles': 'broker', 'listener.name.client.scram-sha-512.sasl.jaas.config': jaas! }
  })
  const { ok, fails } = nodes.commandsOf('admin')
  await fails(FIRST_ACL, 1, /as User:node2 on listener CLIENT/)
  await ok('acls create --principal node2 --cluster --operation cluster-action --host 127.0.0.1')
  await ok(FIRST_ACL)
  await nodes.catchUp()
  await fails('acls delete --principal node2 --yes', 1, /as User:node2 on listener CLIENT/)
})

test('the first ACL is refused while a standby controller without an authorizer runs, but not once it is down', async t => {
  const optionsOf = (id: number) => ({ ...scramLogin('node'), 'process.roles': id === 1 ? 'broker' : 'controller' })
  const nodes = await startSaslNodes(t, optionsOf, [1, 2, 3, 4])
  const { ok, fails } = nodes.commandsOf('admin')
  const id = nodes.broker(1).activeControllerId === 4 ? 3 : 4
  const findRegistration = () => nodes.broker(1).parts!.image().cluster.controllers.get(id)?.incarnationId
  await waitFor('a registration', () => findRegistration() !== undefined)
  const before = findRegistration()
  await nodes.stop(id)
  await nodes.start(id, { ...optionsOf(id), 'authorizer.class.name': '', 'super.users': '' })
  await waitFor('a new registration', () => findRegistration() !== before)

  await fails(FIRST_ACL, 1, new RegExp(`No Authorizer is configured on node ${id}`))
  await nodes.stop(id)
  await eventually(() => ok(FIRST_ACL))
})

test('a node whose user is no super user says so, and so does the doctor', async t => {
  const superUsers = { 'super.users': 'User:admin;User:node' }
  const nodes = await startSaslNodes(t, () => ({ ...scramLogin('node'), ...superUsers }))
  const id = nodes.broker(1).activeControllerId === 2 ? 3 : 2
  await nodes.stop(id)
  nodes.start(id, { ...scramLogin('node2'), ...superUsers }).catch(() => {})

  await waitFor('an error', () => /error a controller denies.*User:node2 lacks.*super\.users/.test(nodes.logOf(id)))
  const { causes } = await diagnose(nodes.addressOf(1), clientLogin('admin'))
  assert.equal(causes[0]!.id, 'node-login-failed')
  assert.match(causes[0]!.problem, new RegExp(`^Node ${id} cannot join the cluster, because User:node2 lacks`))
  assert.ok(!causes.some(({ id }) => id === 'broker-down'))
})
