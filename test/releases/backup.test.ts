/**
 * Two backups of the first release that had them, in format version 1. Both have what contents.ts writes, a schema, an
 * ACL, a quota and the name of a SCRAM user. The second continues the first, and its topic `payments` starts at 1:
 *
 *   first    0 'deleted'   1 'first'
 *   second   2 'aborted'   3 abort   4 'committed'   5 commit   6 'open'
 *
 * The committed transaction has set the group `billing` to offset 2, and the open one to 6.
 */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'
import { committedOffset, readCommitted } from '../support/transactional-producer.js'
import { checkContents } from './contents.js'

const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
const alone = commandsFor(null)

const unpacked = (t: TestContext) => unpackedFolder(t, 'test/releases/backup.tar.gz')

test('the backups are listed and intact', async t => {
  const source = unpacked(t)
  const [second, first] = await alone.json(`backup list ${source}`)
  assert.match(`${first.id} ${second.id}`, /^1-\w+ 2-\w+$/)
  const { topics, groups, acls, quotas, usersWithoutSecrets, problemDetails } = second
  assert.deepEqual([topics, groups, acls, quotas, usersWithoutSecrets, problemDetails], [3, 2, 1, 1, ['ann'], []])
  assert.deepEqual((await alone.json(`backup verify ${source} --all`)).faults, [])
})

test('the first one is restored', async t => {
  await using kafka = await startBroker({ restore: { source: unpacked(t), backup: '1' }, options })
  assert.deepEqual(await readCommitted(() => [kafka.bootstrapServers], 'payments', 0), ['deleted', 'first'])
})

test('the second one is restored, and the new cluster goes on with backups', async t => {
  const source = unpacked(t)
  await using kafka = await startBroker({ restore: source, registry: true, options })
  const addresses = () => [kafka.bootstrapServers]
  const { ok, json } = commandsFor(kafka)
  await checkContents(kafka.bootstrapServers)
  assert.equal(await ok('consume payments'), 'first\ncommitted\n')
  assert.equal(await committedOffset(addresses, 'billing', 'payments', 0), 2)
  assert.equal(await alone.ok(`schemas get --id 1 --registry ${kafka.registryUrl}`), '"string"\n')
  assert.match(await ok('acls list'), /User:ann +topic +payments/)
  assert.match(await ok('quotas list'), /ann.*1000/)

  await ok('produce payments', { input: 'new' })
  await ok(`backup ${source} --take-over --keep 1ms`)
  assert.equal((await json(`backup ${source}`)).addedBytes, 0)
  await using next = await startBroker({ restore: source, options })
  assert.equal(await commandsFor(next).ok('consume payments'), 'first\ncommitted\nnew\n')
})
