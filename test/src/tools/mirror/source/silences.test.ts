import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Silences } from '#src/tools/mirror/source/silences.js'
import { fill, logAt, modelSession, take } from './sources.js'

/**
 * Sets up a source that has sent the batches `words` and then only empty responses,
 * although its log ends at offset 3.
 */
function silent(responses = 3, words = '0 1') {
  const [world, log, silences] = [modelSession(), logAt(0), new Silences()]
  fill(world.model, words).end = 3
  take(log, words)
  log.seeEnd(3, 0)
  for (let at = 0; at < responses; at++) silences.add(log, at)
  const examine = () => silences.examine(world.session).then(() => log.reachedOffset)
  return Object.assign(world, { log, silences, examine })
}

test('the third empty response starts a silence, which evidence of an empty tail ends', async () => {
  const [brief, long] = [silent(2), silent()]
  assert.deepEqual([brief.silences.sinceAt(brief.log), long.silences.sinceAt(long.log)], [null, 0])
  assert.deepEqual([await brief.examine(), await long.examine()], [2, 3])
  assert.deepEqual([long.silences.sinceAt(long.log), long.wakes], [null, 1])
})

test('the tail of Kafka 4 is empty only after a transaction, or with --allow-gaps', async () => {
  const [plain, allowed, afterTransaction] = [silent(), silent(), silent(3, '0p7 1p7C')]
  allowed.settings.allowGaps = ['t']
  for (const { source } of [plain, allowed, afterTransaction]) source.isKafka4 = true
  assert.deepEqual([await plain.examine(), await allowed.examine(), await afterTransaction.examine()], [2, 3, 3])
})

test('an examination that fails is repeated after a pause', async () => {
  const world = silent()
  world.source.errorOf = () => ErrorCode.NOT_LEADER_OR_FOLLOWER
  assert.equal(await world.examine(), 2)
  world.source.errorOf = () => 0
  assert.equal(await world.examine(), 2)
  world.now = 1000
  assert.equal(await world.examine(), 3)
})

test('evidence is void if the log has changed before or during the examination', async () => {
  const [checking, caughtUp, moved, grown] = [silent(), silent(), silent(), silent()]
  checking.log.requireRecheck()
  caughtUp.log.seeEnd(2, 0)
  moved.source.before = () => moved.log.requireRecheck()
  grown.source.before = () => take(grown.log, '2')
  for (const world of [checking, caughtUp, moved, grown]) {
    await world.examine()
    assert.deepEqual([world.log.reachedOffset, world.wakes], [world.log.endOffset, 0])
  }
})
