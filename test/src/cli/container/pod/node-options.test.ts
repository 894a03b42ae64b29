import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { writeCommandConfig } from '#src/cli/container/pod/node-options.js'
import { parseProperties } from '#src/config/properties.js'
import { parseJaasEntry } from '#src/security/sasl/jaas.js'
import { configOfPod, mount, temporaryPod } from '../../../../support/pod-files.js'

const loginsOf = (text: string | undefined) => Object.fromEntries(parseJaasEntry(text!, 'test').options)

test('the first three pods are controllers, and every listener needs TLS and a login', context => {
  const pod = temporaryPod(context, { replicas: 5 })
  const placement = { rack: 'zone-a', external: { host: 'fd00::1', port: 30102 } }
  const { node, effective } = configOfPod(pod, 2, placement)
  assert.deepEqual([node.roles.controller, configOfPod(pod, 3).node.roles.controller], [true, false])
  const protocols = [...node.brokerListeners, ...node.controllerListeners].map(one => one.securityProtocol)
  assert.deepEqual(protocols, ['SASL_SSL', 'SASL_SSL', 'SASL_SSL', 'SASL_SSL'])
  assert.match(effective.get('advertised.listeners')!, /EXTERNAL:\/\/\[fd00::1\]:30102$/)
  assert.equal(effective.get('broker.rack'), 'zone-a')
  assert.equal(node.quorumBootstrapServers.length, 3)
})

test('any password stays text in the files of the node and of the commands', context => {
  const pod = temporaryPod(context)
  const password = ' a"b\\n\\ ; user_x="y"\r\n#é😀\t=/*'
  mount(pod, { 'auth/admin-password': `${password}\n` })
  const { effective } = configOfPod(pod, 0)
  assert.deepEqual(loginsOf(effective.get('listener.name.client.plain.sasl.jaas.config')), { user_admin: password })
  const file = parseProperties(readFileSync(writeCommandConfig(pod, 'admin'), 'utf8'), 'test')
  assert.ok(file.ok)
  assert.deepEqual(loginsOf(file.properties.get('sasl.jaas.config')), { username: 'admin', password })
})

test('nodes accept both of their users, and log in as the chosen one', context => {
  const pod = temporaryPod(context, { nodeUser: 'node2' })
  assert.throws(() => configOfPod(pod, 0), /no value for the key node2-password/)
  mount(pod, { 'auth/node2-password': 'second' })
  assert.deepEqual(loginsOf(configOfPod(pod, 0).effective.get('listener.name.controller.plain.sasl.jaas.config')), {
    username: 'node2',
    password: 'second',
    user_admin: 'admin-secret',
    user_node: 'node-secret',
    user_node2: 'second',
  })
})

test('a Secret adds options, but cannot replace those of the chart', context => {
  const pod = temporaryPod(context, { options: { 'num.partitions': 6 } })
  mount(pod, { 'options/delegation.token.secret.key': 'key\n', 'options/..data/ignored': '' })
  const { effective } = configOfPod(pod, 0)
  assert.deepEqual([effective.get('delegation.token.secret.key'), effective.get('num.partitions')], ['key', '6'])
  mount(pod, { 'options/super.users': 'User:alice' })
  assert.throws(() => configOfPod(pod, 0), /the chart sets super\.users itself/)
})
