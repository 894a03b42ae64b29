import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IDLE_MS, Sessions, USER_SESSIONS_MAX } from '#src/services/console/sessions.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

function setUp() {
  const clock = new VirtualClock()
  const sessions = new Sessions(clock)
  const closed: string[] = []
  return { clock, sessions, closed, open: (name: string) => sessions.open({ name, close: () => closed.push(name) }) }
}

test('a session ends when it is not used', async () => {
  const { clock, sessions, closed, open } = setUp()
  const [used, idle] = [open('used'), open('idle')]
  await clock.advance(IDLE_MS - 1)
  sessions.use(used)
  await clock.advance(2)
  assert.deepEqual([sessions.use(used)?.name, sessions.use(idle), closed], ['used', null, ['idle']])
})

test('many logins of one user end only sessions of that user', () => {
  const { sessions, closed, open } = setUp()
  const key = open('alice')
  for (let count = 0; count < 2000; count++) open('bob')
  assert.equal(sessions.use(key)?.name, 'alice')
  assert.equal(closed.length, 2000 - USER_SESSIONS_MAX)
  sessions.close()
  assert.equal(closed.length, 2001)
})
