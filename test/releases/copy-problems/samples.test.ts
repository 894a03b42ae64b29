/**
 * Each archive was made by the release in its name. Its broker `source` has the record 'old' in each of three topics.
 *
 *   backups   one backup with `--topics kept,typo`, whose problem is that no topic matches 'typo'
 *   target    a broker with its own topic `taken`, and two mirrors:
 *             `stopped` copies `kept`, and has reported that it cannot copy `taken`
 *             `promoted` has copied `moved`, and was promoted with --no-wait
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { Problem } from '#src/tools/transfer/report.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'

const kindsOf = (problems: readonly Problem[]) => problems.map(({ kind }) => kind)

for (const version of ['0.10.0', '0.12.0', '0.21.0', '0.25.0']) {
  const unpacked = (t: TestContext) => unpackedFolder(t, `test/releases/copy-problems/${version}.tar.gz`)
  const stored = (kind: string) => [version === '0.10.0' ? 'other' : kind]

  test(`a backup of ${version} keeps its problem, is restored, and is continued`, async t => {
    const path = unpacked(t)
    const backups = join(path, 'backups')
    const [{ problemDetails }] = await commandsFor(null).json(`backup list ${backups}`)
    assert.deepEqual(kindsOf(problemDetails), stored('topic-not-copied'))
    assert.match(problemDetails[0].text, /matches 'typo'/)
    await using restored = await startBroker({ restore: backups })
    assert.equal(await commandsFor(restored).ok('consume kept'), 'old\n')

    await using source = await startBroker({ dataDirectory: join(path, 'source') })
    assert.equal((await commandsFor(source).json(`backup ${backups} --topics kept`)).addedBytes, 0)
  })

  test(`mirrors of ${version} keep their problems, and one catches up`, async t => {
    const path = unpacked(t)
    await using source = await startBroker({ dataDirectory: join(path, 'source') })
    await using target = await startBroker({ dataDirectory: join(path, 'target') })
    const { ok, run, fails } = commandsFor(target)
    const [status] = JSON.parse((await run('mirror status --name stopped --json')).stdout)
    assert.deepEqual(kindsOf(status.problemDetails), stored('topic-not-copied'))
    const { stdout } = await fails('mirror promote --name promoted --yes --json', 4, /may be missing/)
    assert.deepEqual(kindsOf(JSON.parse(stdout).missingDetails), stored('records-after-checkpoint'))

    await source.produce('kept', 'new')
    await fails(`mirror promote --name stopped --yes --source ${source.bootstrapServers}`, 4, /may be missing/)
    assert.deepEqual([await ok('consume kept'), await ok('consume moved')], ['old\nnew\n', 'old\n'])
  })
}
