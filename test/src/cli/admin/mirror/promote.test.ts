import assert from 'node:assert/strict'
import { test } from 'node:test'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { startPair } from '../../../tools/mirror/mirroring.js'
import { commandsFor } from '../run.js'

test('a promotion that lacks records exits with 4, and leaves no group beyond the end of a log', async context => {
  const { source, target, connect, copyOnce } = await startPair(context, { records: { t: ['a', 'b'] } })
  const commit = async ({ bootstrapServers }: typeof source, group: string, offset: number) =>
    commitOffsets(await connect(bootstrapServers), group, [{ topic: 't', partition: 0, offset }])
  await commit(source, 'mirrored', 1)
  await copyOnce()
  await source.produce('t', ['c', 'd'])
  for (const [group, offset] of Object.entries({ mirrored: 4, own: 4, behind: 1 })) await commit(target, group, offset)

  const { fails, ok } = commandsFor(target)
  await fails('mirror promote --yes --no-wait', 4, /the topics are writable, but .*may be missing/)
  const client = await connect(target.bootstrapServers)
  const offsetOf = async (id: string) => (await readTargetOffsets(client, { id, type: 'classic' }))[0]!.offset
  assert.deepEqual([await offsetOf('mirrored'), await offsetOf('own'), await offsetOf('behind')], [2, 2, 1])
  await target.produce('t', 'new')
  assert.equal(await ok('consume t'), 'a\nb\nnew\n')
  await fails('mirror promote --yes', 4, /the topics are writable/)
})

test('a promotion that has everything exits with 0', async context => {
  const { target, follow } = await startPair(context, { records: { t: ['a'] } })
  await follow()
  assert.equal((await commandsFor(target).run('mirror promote --yes')).status, 0)
})
