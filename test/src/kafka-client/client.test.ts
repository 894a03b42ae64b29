import assert from 'node:assert/strict'
import { createServer } from 'node:net'
import { after, test } from 'node:test'
import { listenLocally } from '../../harness/ports.js'
import { startBrokerFor } from '../../support/system/started-nodes.js'
import { commandsFor } from '../cli/admin/run.js'

const kafka = await startBrokerFor({ after })
const { ok, fails, json } = commandsFor(kafka)

test('a server that closes or is silent leads to status 3 and to the doctor, or to the next address', async context => {
  let isSilent = false
  const server = createServer(socket => (isSilent ? socket.on('error', () => {}).resume() : socket.destroy()))
  context.after(() => server.close())
  const bootstrapServers = `127.0.0.1:${await listenLocally(server)}`
  const doctor = new RegExp(`run: ottla doctor ${bootstrapServers}\n$`)
  await commandsFor({ bootstrapServers }).fails('topics', 3, doctor)
  await commandsFor({ bootstrapServers: `${bootstrapServers},PLAINTEXT://${kafka.bootstrapServers}` }).ok('topics')
  isSilent = true
  await commandsFor({ bootstrapServers }).fails('topics --timeout 100ms', 3, doctor)
})

test('invalid settings lead to status 2', async () => {
  for (const bootstrapServers of ['', 'localhost', 'localhost:0', 'localhost:65536']) {
    await commandsFor({ bootstrapServers }).fails('topics', 2, /allowed is only host:port/)
  }
  await fails('topics --command-config dist/none.properties', 2, /no such file/)
})

test('a change whose response was lost is not repeated', async () => {
  kafka.fault({ api: 'CreateTopics', loseResponse: true, times: 1 })
  await fails('topics create unsure', 3, /may or may not have taken effect/)
  assert.equal((await json('topics'))[0].topic, 'unsure')
})

test('a terminal shows why a command is waiting', async () => {
  await ok('topics create slow')
  const fault = kafka.fault({ api: 'ListOffsets', error: 'LEADER_NOT_AVAILABLE' })
  const onOutput = (text: string) => text.includes('Retrying: slow-0: LEADER_NOT_AVAILABLE') && fault.remove()
  assert.match(await ok('topics describe slow', { isTTY: true, onOutput }), /^Topic slow/)
  assert.ok(fault.hits > 0)
})
