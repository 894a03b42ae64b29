import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from './run.js'

const kafka = await startBroker()
after(() => kafka.close())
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
  await ok('users set bob', { input: '\ufeffhush\r\n' })
  await fails('users delete bob', 2, /add --yes to delete 2 passwords/)
  await fails('users delete bob bobb -y', 1, /Did you mean 'bob'/)
  assert.equal((await json('users delete bob -y')).length, 2)
  assert.doesNotMatch(await ok('users'), /bob/)
})
