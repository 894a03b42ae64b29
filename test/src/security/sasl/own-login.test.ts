import { test } from 'node:test'
import { nodeLogin, scramLogin, startSaslNodes } from '../../../support/network/sasl-nodes.js'

const REFUSED = /would lock the nodes out/
/** Spaces would separate the words of the command, and JAAS accepts tabs too. */
const setting = (name: string, value: string) => `configs set --broker 1 ${name}=${value.replaceAll(' ', '\t')}`

test('a dynamic SCRAM login of a node must match a stored user', async t => {
  const { ok, fails } = (await startSaslNodes(t, () => scramLogin('node'), [1, 2])).commandsOf('admin')
  const name = 'listener.name.client.scram-sha-512.sasl.jaas.config'
  await fails(setting(name, scramLogin('node', 'mistyped')[name]!), 1, REFUSED)
  await fails(setting(name, scramLogin('nobody')[name]!), 1, REFUSED)
  await ok(setting(name, scramLogin('node2')[name]!))
})

test('a dynamic PLAIN config must keep the user of the nodes', async t => {
  const jaas = (users: string) =>
    `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="n" ${users};`
  const { ok, fails } = (await startSaslNodes(t, () => nodeLogin('PLAIN', jaas('user_node="n"')), [1, 2])).commandsOf(
    'admin',
  )
  const name = 'listener.name.client.plain.sasl.jaas.config'
  await fails(setting(name, jaas('user_bob="b"')), 1, /no user_node with that password/)
  await fails(setting(name, jaas('user_node="mistyped"')), 1, REFUSED)
  await ok(setting(name, jaas('user_node="n" user_bob="b"')))
})
