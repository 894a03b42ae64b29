/**
 * `0.26.0.tar.gz` is from the first release with a journal. It is a log directory on ext4 after a power
 * failure, written by `npm run compat -- power --sample FILE`. Only the journal has the records and the offsets of
 * contents.ts, and an aborted and a committed transaction in the topic `payments`.
 */
import assert from 'node:assert/strict'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'
import { readCommitted } from '../../support/transactional-producer.js'
import { eventually, until } from '../../support/wait.js'
import { checkContents, TOPIC } from '../contents.js'

test('a broker replays the journal that a power failure left in 0.26.0, and needs it only once', async t => {
  const dataDirectory = unpackedFolder(t, 'test/releases/power-failure/0.26.0.tar.gz')
  for (const topic of [TOPIC, 'payments', '__consumer_offsets']) {
    const segment = statSync(join(dataDirectory, `${topic}-0`, '00000000000000000000.log'), { throwIfNoEntry: false })
    assert.equal(segment?.size ?? 0, 0, `the sample has records of ${topic} outside the journal`)
  }

  for (let start = 0; start < 2; start++) {
    assert.equal(existsSync(join(dataDirectory, 'journal')), start === 0)
    await using broker = await startBroker({ dataDirectory })
    // The high watermark reaches the end of a recovered log when that log has been synced.
    await eventually(() => checkContents(broker.bootstrapServers))
    const payments = await until(
      () => readCommitted(() => [broker.bootstrapServers], 'payments', 0),
      ({ length }) => length > 0,
    )
    assert.deepEqual(payments, ['committed'])
  }
  assert.doesNotMatch(await commandsFor(null).ok(`set-aside list ${dataDirectory}`), /journal/)
})
