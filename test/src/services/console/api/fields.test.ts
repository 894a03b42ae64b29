import assert from 'node:assert/strict'
import { test } from 'node:test'
import { index, nullable, parseBody, partitionsWith, setOf } from '#src/services/console/api/fields.js'
import type { HttpRequest } from '#src/services/http/route.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

const SHAPE = { rows: partitionsWith({ replicas: nullable(setOf(index, 2)) }, 3) }
const requestWith = (body: unknown) =>
  ({ bytes: async () => Buffer.from(JSON.stringify(body) ?? ''), json: async () => body }) as unknown as HttpRequest
const read = (body: unknown) => parseBody(requestWith(body), SHAPE)

test('one wrong field among valid ones gives status 400 with its place', async () => {
  const random = new SeededRandom(testSeed())
  const wrong = [undefined, true, -1, 0.5, 2 ** 31, '', 'é'.repeat(20_000), [], [1, 1], [1, 2, 3], [[1]], {}]
  for (let round = 0; round < 300; round++) {
    const rows = [0, 1, 2].map(partition => ({
      topic: random.uuid(),
      partition,
      replicas: random.pick([null, [1, 2]]),
    }))
    assert.deepEqual(await read({ rows }), { rows })
    const [at, field] = [random.below(3), random.pick(['topic', 'partition', 'replicas', '__proto__'])]
    rows[at] = { ...rows[at]!, [field]: random.pick(wrong) }
    await assert.rejects(
      read({ rows }),
      { status: 400, message: new RegExp(`^rows\\[${at}\\].${field}`) },
      `seed ${random.seed}`,
    )
  }
})

test('a body must be an object, and may name a partition only once', async () => {
  const row = { topic: 'a', partition: 0, replicas: null }
  for (const body of [undefined, null, [], { rows: [row, row] }]) await assert.rejects(read(body), { status: 400 })
})
