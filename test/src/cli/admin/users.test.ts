import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { scramLogin, startSaslNodes } from '../../../support/network/sasl-nodes.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { commandsFor } from './run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails, json } = commandsFor(kafka)

function typing(...answers: string[]) {
  const input = new PassThrough()
  return { input, isTTY: true, onOutput: (text: string) => text.startsWith('Password') && input.write(answers.shift()) }
}

test('a terminal is asked twice for the password, and does not show it', async () => {
  await fails('users set ann', 2, /the passwords differ/, typing('hush\r', 'hash\r'))
  await fails('users set ann', 130, /interrupted/, typing('hu\x03'))
  assert.deepEqual(await json('users'), [])
  const { stderr } = await run('users set ann --mechanism SCRAM-SHA-256 --iterations 5000', typing('hush\r', 'hush\r'))
  assert.match(stderr, /^Password: \nPassword again: \n/)
  assert.deepEqual(await json('users'), [{ user: 'ann', mechanism: 'SCRAM-SHA-256', iterations: 5000 }])
})

test('a password has one line, and deleting it needs consent', async () => {
  for (const input of ['', '\n', 'a\nb\n']) await fails('users set bob', 2, /in one line/, { input })
  await fails('users set bob', 2, /not UTF-8 text at line 1/, { input: Buffer.from('hüsh', 'latin1') })
  await fails('users set bob', 0, /ends with a space/, { input: 'hush \r\n' })
  await ok('users set bob', { input: '\ufeffhush\r\n\r\n' })
  await fails('users delete bob', 2, /add --yes to delete 2 passwords/)
  await fails('users delete bob bobb -y', 1, /Did you mean 'bob'/)
  assert.equal((await json('users delete bob -y')).length, 2)
  assert.doesNotMatch(await ok('users'), /bob/)
})

test('a principal is not taken for a user name', async () => {
  await fails('users set User:carol', 2, /write 'carol'/, { input: 'hush' })
})

test('a change of one mechanism says that the password of the other stays valid', async () => {
  const warningOf = async (line: string) => (await run(line, { input: 'hush' })).stderr
  const stays = /the SCRAM-SHA-256 password of eve is unchanged.*users delete eve --mechanism SCRAM-SHA-256/
  assert.equal(await warningOf('users set eve --mechanism SCRAM-SHA-512'), '')
  assert.equal(await warningOf('users set eve'), '')
  assert.match(await warningOf('users set eve --mechanism SCRAM-SHA-512'), stays)
  assert.match(await warningOf('users delete eve --mechanism SCRAM-SHA-512 --yes'), stays)
  assert.equal(await warningOf('users delete eve --yes'), '')
})

test('deleting your own login needs --force, unless the listener accepts your other password', async t => {
  const nodes = await startSaslNodes(t, () => scramLogin('node'), [1])
  const admin = nodes.commandsOf('admin')
  const refusal = /nothing was deleted: you are logged in with the SCRAM-SHA-512 password of admin.*--force/
  await admin.ok('users set admin', { input: 'admin-secret' })
  const before = await admin.ok('users')
  await admin.fails('users delete node2 admin --yes', 2, refusal)
  await nodes.commandsOf('node').fails('users delete node --yes', 2, /Nodes use it to log in to each other/)
  assert.equal(await admin.ok('users'), before)

  await nodes.stop(1)
  await nodes.start(1, { ...scramLogin('node'), 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' })
  await admin.fails('users delete admin --mechanism SCRAM-SHA-512 --yes', 2, refusal)

  await nodes.stop(1)
  await nodes.start(1)
  await admin.ok('users delete admin --mechanism SCRAM-SHA-512 --yes')
  await nodes.commandsOf('node2').ok('users delete admin node2 --force --yes')
})
