import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { compareGroups, GroupWriter } from '#src/tools/mirror/target/group-writer.js'
import { syncGroupOptions } from '#src/tools/mirror/target/options.js'
import { type OffsetRow, offsetKey } from '#src/tools/mirror/target/state.js'
import { ModelCluster } from '../../backup/model-cluster.js'
import { ModelTarget, offsetRow } from './model-target.js'

/**
 * Sets up a target whose partition t-0 ends at offset 10.
 * `present` has each group's committed offset in the target.
 */
async function withGroups(rows: OffsetRow[], present: Record<string, number> = {}) {
  const model = new ModelTarget()
  model.create('t')[0]!.end = 10
  const target = await model.open()
  const id = { topic: 't', partition: 0 }
  await target.update(() => ({
    offsets: rows.map(row => [offsetKey(row), row]),
    cuts: [['t-0', { ...id, startOffset: 0, endOffset: 10, lateCommits: [] }]],
  }))
  const { groups } = model.cluster
  for (const [group, offset] of Object.entries(present)) {
    groups.set(group, [{ ...id, offset, leaderEpoch: -1, metadata: '' }])
  }
  const offsets = () => [...groups].flatMap(([group, all]) => all.map(({ offset }) => `${group} ${offset}`)).sort()
  return Object.assign(model, { target, offsets })
}

const forbid = (model: ModelTarget, name: string, only?: string) => {
  model.refuses = (api, group) => (group === name && api === (only ?? api) ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0)
}

test('groups get the offsets of the checkpoint, but go back only from those that the mirror has given', async () => {
  const rows = [offsetRow('ahead', 3), offsetRow('back', 3, { highest: 5 }), offsetRow('far', 11), offsetRow('new', 0)]
  const skipped = [offsetRow('gone', 3, { goneSinceMs: 0 }), offsetRow('no copy', 3, { topic: 'u' })]
  const model = await withGroups([...rows, ...skipped], { ahead: 4, back: 5 })
  assert.deepEqual(await new GroupWriter(model.target).write(), [])
  assert.deepEqual(model.offsets(), ['ahead 4', 'back 3', 'far 10', 'new 0'])
  await new GroupWriter(model.target, true).write()
  assert.equal(model.offsets()[0], 'ahead 3')
})

test('an offset is committed again if it was cut or refused, and before it expires', async () => {
  const rows = [offsetRow('active', 1), offsetRow('done', 10), offsetRow('far', 11), offsetRow('refused', 1)]
  const model = await withGroups(rows)
  const writer = new GroupWriter(model.target)
  model.activeGroups.add('active')
  forbid(model, 'refused')
  const [problem, ...others] = await writer.write()
  assert.deepEqual([problem!.kind, problem!.group, others], ['group-not-copied', 'refused', []])
  model.activeGroups.clear()
  forbid(model, '')
  const writeAt = async (now: number) => {
    Object.assign(model, { now }).changed.length = 0
    await writer.write()
    return model.changed.sort().join()
  }
  assert.deepEqual(
    [await writeAt(0), await writeAt(1_800_000), await writeAt(1_800_001), await writeAt(1_800_002)],
    ['active,far,refused', 'far', 'active,done,far,refused', 'far'],
  )
})

test('a comparison names the groups that are ahead, and the active ones whose offsets differ', async () => {
  const gone = { goneSinceMs: 0 }
  const rows = ['ahead', 'behind', 'same', 'idle', 'hidden', 'secret'].map(group => offsetRow(group, 3))
  const present = { ahead: 4, behind: 2, same: 3, idle: 2, hidden: 2, secret: 9, gone: 1 }
  const model = await withGroups([...rows, offsetRow('gone', 3, gone), offsetRow('expired', 3, gone)], present)
  for (const group of ['ahead', 'behind', 'same', 'hidden', 'expired']) model.activeGroups.add(group)
  model.cluster.groups.get('same')!.push({ topic: 'own', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' })
  model.refuses = (api, group) =>
    group === 'secret' || (group === 'hidden' && api === 'DescribeGroups') ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0
  const { ahead, active } = await compareGroups(model.client, async () => model.target.state)
  assert.deepEqual(ahead.map(one => `${one.group} ${one.offset} ${one.sourceOffset}`).sort(), [
    'ahead 4 3',
    'gone 1 null',
  ])
  assert.deepEqual(active.sort(), ['ahead', 'behind'])
})

test('only the offsets that the source lacks are removed, as far as the target allows it', async () => {
  const gone = ['gone', 'refused'].map(group => offsetRow(group, 3, { goneSinceMs: 0 }))
  const model = await withGroups([offsetRow('ahead', 3), ...gone], { ahead: 4, gone: 3, refused: 3 })
  forbid(model, 'refused', 'OffsetDelete')
  await new GroupWriter(model.target).removeSurplus()
  assert.deepEqual(model.offsets(), ['ahead 4', 'refused 3'])
  model.refuses = api => (api === 'OffsetDelete' ? ErrorCode.PRODUCER_FENCED : 0)
  await assert.rejects(new GroupWriter(model.target).removeSurplus(), /PRODUCER_FENCED/)
})

test('the options of mirrored groups follow the source, and the state remembers what is applied', async () => {
  const model = await withGroups(['changed', 'cleared', 'refused', 'same', 'unread'].map(group => offsetRow(group, 1)))
  const applied = ['cleared', 'same', 'unread', 'deleted'].map(group => [group, { a: '1' }] as const)
  await model.target.update(() => ({ groupOptions: applied }))
  const source = Object.assign(new ModelCluster(), { isKafka4: true })
  const results = ['changed', 'cleared', 'refused', 'same'].map(resourceName => {
    const configs = resourceName === 'cleared' ? [] : [{ name: 'a', value: '1', configSource: 8 }]
    return { errorCode: 0, resourceName, configs }
  })
  Object.assign(source.client, { toAny: async () => ({ results }) })
  forbid(model, 'refused')
  assert.match((await syncGroupOptions(source.client, model.target)).join('|'), /^[^|]*options of group refused[^|]*$/)
  assert.deepEqual(model.changed, ['changed a=1', 'cleared a=null', 'refused a=1'])
  assert.deepEqual(Object.fromEntries(model.target.state.groupOptions), {
    changed: { a: '1' },
    refused: { a: null },
    same: { a: '1' },
    unread: { a: '1' },
  })
})
