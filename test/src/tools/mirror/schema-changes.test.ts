import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { GLOBAL_SCOPE } from '#src/serde/registry/state/subject-name.js'
import { planSchemaChanges } from '#src/tools/mirror/schema-changes.js'
import { replayRecords } from '#src/tools/transfer/schema-merge.js'
import { numberedSchema, registryJson } from '../../../support/registry/registry-request.js'
import { commandsFor } from '../../cli/admin/run.js'
import { textsOf } from '../problems.js'
import { startPair } from './mirroring.js'

const ID_MAX = 2 ** 31 - 1

/** Plans the schema changes once and applies them to the target. Returns whether there were any. */
function follow(source: RegistryState, target: RegistryState): boolean {
  const { records } = planSchemaChanges(source, target, () => true)
  for (const record of records) target.replay(record)
  return records.length > 0
}

const nextIdOf = (state: RegistryState) => Math.max(state.idMax('.'), state.reservedId) + 1
const use = (state: RegistryState, id = nextIdOf(state)) => state.replay({ type: 'USED_ID', subject: '', id })

test('in a move in stages, the registries never give one id to two schemas', async t => {
  const topics = { billing: { partitions: 1 }, orders: { partitions: 1 } }
  const { source, target, start, promote } = await startPair(t, { registry: true, topics }, { registry: true })
  type Side = typeof source
  const register = async ({ registryUrl }: Side, subject: string, number: number) =>
    (
      await registryJson<{ id: number }>(`${registryUrl}/subjects/${subject}/versions`, {
        schema: numberedSchema(number),
      })
    ).id
  const readSchema = async ({ registryUrl }: Side, id: number, context = '') =>
    (await registryJson<{ schema: string }>(`${registryUrl}/schemas/ids/${id}?subject=${context}`)).schema
  const startStage = (topic: string) => start({ selection: { topics: [topic], exclude: [] } })
  await register(source, 'billing-value', 1)
  await register(source, 'orders-value', 2)
  await (await startStage('billing')).settled()
  await promote()

  assert.deepEqual([await register(target, 'tax', 3), await register(source, 'items', 4)], [1_000_001, 3])
  assert.deepEqual([await register(target, ':.eu:tax', 5), await register(source, ':.eu:items', 6)], [1_000_001, 1])
  await commandsFor(target).ok('topics delete __ottla_mirror.default --yes')
  const second = await startStage('orders')
  assert.deepEqual((await second.settled()).problems, [])
  assert.equal(await readSchema(target, 3), await readSchema(source, 3))
  assert.equal(await readSchema(target, 1, ':.eu:'), await readSchema(source, 1, ':.eu:'))
  assert.equal(await register(target, 'both', 7), 1_000_002)

  await register(source, 'both', 8)
  const { problems } = await second.reaches(({ problems }) => problems.length > 0)
  assert.match(textsOf(problems).join(), /version 1 of this subject is schema 1000002 in the target/)
})

test('the range of the target begins at least 500,000 above all ids of the source, in any context', () => {
  for (const [id, reserved] of [
    [0, 1_000_000],
    [500_000, 1_000_000],
    [500_001, 2_000_000],
    [ID_MAX - 100_000_001, 2_048_000_000],
    [ID_MAX - 100_000_000, 2_047_485_000],
    [ID_MAX - 1147, 2_147_483_000],
    [ID_MAX - 1146, 0],
  ] as const) {
    const [source, target] = [replayRecords([{ type: 'USED_ID', subject: ':.eu:', id }]), new RegistryState()]
    follow(source, target)
    assert.deepEqual([target.reservedId, follow(source, target)], [reserved, false], String(id))
  }
})

test('a target stays clear of the range that its source has got from another mirror', () => {
  for (const [ofSource, ofTarget, after] of [
    [2, 0, 3],
    [2, 1, 1],
    [2, 2, 3],
    [2, 4, 4],
  ] as const) {
    const reserving = (millions: number) =>
      replayRecords([{ type: 'USED_ID', subject: GLOBAL_SCOPE, id: millions * 1e6 }])
    const target = reserving(ofTarget)
    follow(reserving(ofSource), target)
    assert.equal(target.reservedId, after * 1e6)
  }
})

test('failovers, and clusters that mirror each other, neither repeat ids nor use them up', () => {
  const pair = [new RegistryState(), new RegistryState()] as const
  const used = new Set<number>()
  for (let round = 0; round < 5000; round++) {
    for (let writes = 0; [follow(pair[0], pair[1]), follow(pair[1], pair[0])].includes(true);) assert.ok(++writes < 4)
    for (const state of pair) {
      const id = nextIdOf(state)
      assert.ok(!used.has(id) && id < ID_MAX, `round ${round} hands out ${id}`)
      used.add(id)
      use(state)
    }
  }
})
