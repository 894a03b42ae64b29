import assert from 'node:assert/strict'
import { test } from 'node:test'
import { storedSecurityChecks } from '#src/broker/stored-security.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { addedSecurityProblems } from '#src/config/security/problems.js'
import { startBroker, startCluster } from '#src/index.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { commandsFor } from '../cli/admin/run.js'
import { diagnose } from '../cli/doctor/setups.js'
import { nodeConfig } from '../controller/support.js'
import { userRecord } from '../security/sasl/support.js'

const AUTHORIZER = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
const IGNORES_ACLS = { 'allow.acls.without.authorizer': 'true' }
const ACL = '--principal bob --deny --operation read --topic orders'
const REFUSAL = /the cluster has ACLs, but node \d has no authorizer.*allow\.acls\.without\.authorizer=true/

test('stored ACLs stop a start without an authorizer, until they are deleted or the user says so', async context => {
  const dataDirectory = scratchFolder(context)
  const runWith = async (options: Record<string, string>, command = 'topics list') => {
    await using kafka = await startBroker({ dataDirectory, options })
    await commandsFor(kafka).ok(command)
  }
  await runWith(AUTHORIZER, `acls create ${ACL}`)
  await assert.rejects(runWith({}), REFUSAL)
  await assert.rejects(runWith({ 'authorizer.class.name': '' }), REFUSAL)
  await runWith(IGNORES_ACLS)
  await runWith(AUTHORIZER, `acls delete ${ACL} --yes`)
  await runWith({})
})

test('the first ACL is refused while a running broker has no authorizer, and that broker cannot join later', async () => {
  const nodeOptions = (nodeId: number) => (nodeId === 1 ? AUTHORIZER : {})
  await using cluster = await startCluster({ brokers: 1, nodeOptions })
  const { ok, run } = commandsFor({ bootstrapServers: cluster.bootstrapServers })
  const added = await cluster.addNode()
  assert.match((await run(`acls create ${ACL}`)).stderr, /No Authorizer is configured on node 2/)
  await added.stop()
  await ok(`acls create ${ACL}`)
  await assert.rejects(added.start(), REFUSAL)
})

/** Publishes metadata to the checks of a node. */
function checksOf(config: ReturnType<typeof nodeConfig>) {
  const node = { image: new MetadataState(), logger: keepingLogger(), isServing: true }
  const stopServing = () => {
    node.isServing = false
  }
  const checks = storedSecurityChecks({ config: () => config, logger: node.logger, stopServing })
  return { node, publish: () => checks.onMetadata(node.image.takeDelta(), node.image) }
}

test('a running node without an authorizer stops serving when an ACL arrives, as from a Kafka controller', () => {
  const { node, publish } = checksOf(nodeConfig())
  publish()
  const resource = { resourceType: 2, resourceName: 'orders', patternType: 3 }
  const value = { id: 'a'.repeat(22), ...resource, principal: 'User:bob', host: '*', operation: 3, permissionType: 2 }
  node.image.replay({ type: 'AccessControlEntryRecord', version: 0, value })
  assert.throws(publish, REFUSAL)
  assert.equal(node.isServing, false)
})

test('the doctor names a broker that ignores the ACLs of the others, and so does its log', async () => {
  const logger = keepingLogger()
  const nodeOptions = (nodeId: number) => (nodeId === 1 ? AUTHORIZER : IGNORES_ACLS)
  await using cluster = await startCluster({ brokers: 1, nodeOptions, logger })
  await commandsFor(cluster).ok(`acls create ${ACL}`)
  await cluster.addNode()
  assert.ok(logger.lines.some(({ message }) => /ignores the cluster's ACLs/.test(message)))
  const { causes } = await diagnose(cluster.brokers[0]!)
  assert.ok(causes.some(({ problem }) => /^authorizer.class.name differs/.test(problem)))
})

test('SCRAM users without a SASL listener cause only a warning, because they must exist before it does', () => {
  const { node, publish } = checksOf(nodeConfig())
  node.image.replay(userRecord('alice', 'secret'))
  publish()
  assert.match(node.logger.lines[0]!.message, /has SCRAM users, but no listener/)
})

test('a dynamic ssl.client.auth that a SASL_SSL listener would ignore is refused, and the file can settle a stored one', () => {
  const own = 'listener.name.plaintext.ssl.client.auth'
  const map = { 'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SSL' }
  const configOf = (file: Record<string, string>) =>
    nodeConfig({ ...map, ...file }).withDynamic(new Map(), new Map([['ssl.client.auth', 'required']])).config
  assert.match(addedSecurityProblems(nodeConfig(map), configOf({}))[0]!.message, new RegExp(own))
  assert.deepEqual(addedSecurityProblems(configOf({}), configOf({})), [])
  assert.throws(checksOf(configOf({})).publish, new RegExp(`a stored dynamic config.*Set ${own}`))
  checksOf(configOf({ [own]: 'none' })).publish()
})
