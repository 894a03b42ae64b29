import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainServer } from '#src/security/sasl/plain.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damaged, mapOf } from './support.js'

const server = plainServer(mapOf({ alice: 'sécret', empty: '' }))

test('PLAIN answers as Kafka does, and alike for unknown users and wrong passwords', async () => {
  for (const [message, expected] of [
    ['\0alice\0sécret', /^success$/],
    ['alice\0alice\0sécret', /^success$/],
    ['admin\0alice\0sécret', /authorization id that is different/],
    ['\0alice\0secret', /^Authentication failed: Invalid username or password$/],
    ['\0nobody\0sécret', /^Authentication failed: Invalid username or password$/],
    ['\0empty\0', /password not specified/],
    ['\0\0x', /username not specified/],
    ['', /expected 3 tokens, got 1/],
    ['\0alice\0sécret\0\0\0', /expected 3 tokens, got 4/],
  ] as const) {
    const step = await server.step(Buffer.from(message))
    assert.match(step.kind === 'failure' ? step.message! : step.kind, expected)
  }
})

test('a damaged message fails', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 3000; round++) {
    const message = damaged(random, Buffer.from('\0alice\0sécret'))
    const isValid = ['\0alice\0sécret', 'alice\0alice\0sécret'].includes(message.toString())
    assert.equal((await server.step(message)).kind, isValid ? 'success' : 'failure', `seed ${random.seed}`)
  }
})

test('a user whose password is empty counts as removed, so its connections are closed', () => {
  assert.equal(plainServer(new Map([['spare', '']])).hasUser!('spare'), false)
})
