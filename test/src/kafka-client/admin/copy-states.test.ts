import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { releaseCopies } from '#src/kafka-client/copies/copy-topics.js'
import { stageStandby } from '../../../support/standby.js'
import { commandsFor } from '../../cli/admin/run.js'
import { commit } from '../../services/metrics/requests.js'

test('commands show the state of copies, and neither wait for a half-restored topic nor blame its leader', async () => {
  await using broker = await startBroker({ topics: ['orders'] })
  const { ok, run, fails, json } = commandsFor(broker)
  assert.doesNotMatch(await ok('topics list'), /STATE/)
  using standby = await stageStandby(broker.bootstrapServers)
  await standby.beginRestore('half')
  assert.match(
    await ok('topics list'),
    /^TOPIC .* STATE\nhalf .* half-restored\nmirrored .* mirrored\norders .* writable\n$/,
  )
  assert.match(await ok('topics list --internal'), /__ottla_mirror.east/)
  assert.deepEqual((await json('topics describe mirrored'))[0].copy, { state: 'mirrored', mirror: 'east' })
  assert.match(await ok('topics describe mirrored'), /ottla mirror promote --name east$/m)
  assert.match(await ok('topics describe half'), /^Topic half \(half-restored\)\n {2}It cannot be read/)
  await ok('consume mirrored')
  for (const line of ['consume orders half', 'consume half --follow']) {
    await fails(line, 1, /cannot read half. The restore is unfinished/)
  }
  await fails('topics empty half --yes', 1, /'half' is read-only, because it is being restored/)
  await commit(broker.bootstrapServers, 'billing', 'half', [0])
  for (const line of ['topics describe half', 'groups describe billing', 'topics delete half --yes']) {
    const { status, stderr } = await run(line)
    assert.equal(status, 0)
    assert.doesNotMatch(stderr, /Warning/, line)
  }
})

test('the state of a mirror is protected while a topic needs it for its promotion', async () => {
  await using broker = await startBroker()
  const { ok, fails } = commandsFor(broker)
  using standby = await stageStandby(broker.bootstrapServers)
  for (const command of ['delete', 'empty']) {
    await fails(`topics ${command} __ottla_mirror.east --yes`, 1, /'mirrored' cannot be promoted/)
  }
  await ok('topics delete __ottla_mirror.east --force --dry-run')
  await ok('topics delete __ottla_mirror.east mirrored --dry-run')
  await releaseCopies(standby.client, ['mirrored'])
  await ok('topics delete __ottla_mirror.east --yes')
})
