import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { WriteCopies } from '#protocol/ottla/write-copies.js'
import { batchPositions, hasValidCrc, stampCrc } from '#protocol/records/batch.js'
import { assertNoErrors } from '../../support/assertions/logged-errors.js'
import { inTransaction, listBatches, sourceBatch, sourceBatches, sourceMarker } from '../../support/copied-batches.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { answerOf, copyRequest, FAR, readLog, startCopy, WRITER } from './support.js'

const seed = testSeed()
const ALL = [1, 2, 3]
const GAPS = [0, 0, 0, 1, 50, 2 ** 29, 2 ** 30, 2 ** 31 - 2, FAR]

for (const ioMode of ['inline', 'queued'] as const) {
  test(`all replicas get every batch despite gaps, crashes and elections (${ioMode}, seed ${seed})`, async () => {
    const random = new SeededRandom(seed)
    const segmentBytes = random.pick([400, 100_000])
    const { cluster, clock, send, write, logOf } = await startCopy({ segmentBytes }, { seed, ioMode })
    const offsets: number[] = []
    let [afterOffset, startOffset] = [0, 0]
    const nextWrite = () => ({
      afterOffset,
      startOffset,
      records: sourceBatches(offsets.filter(one => one >= afterOffset)),
    })
    for (let round = 0; round < 25; round++) {
      for (let left = random.below(4); left > 0; left--) offsets.push((offsets.at(-1) ?? -1) + 1 + random.pick(GAPS))
      if (random.below(12) === 0) startOffset += random.below((afterOffset - startOffset) / 2)
      const client = send(nextWrite())
      await clock.advance(random.pick([0, 1, 2, 1500]))
      const answer = answerOf(client)
      assert.match(answer, /^(\d+-\d+|waits|NOT_LEADER_OR_FOLLOWER)$/)
      if (/^\d/.test(answer)) afterOffset = Number(answer.split('-')[1])
      const { isr } = cluster.partition('t')
      const id = random.pick(ALL)
      if (random.below(3) === 0) cluster.change('t', 0, { leader: random.pick(isr) })
      else if (random.below(2) === 0) {
        cluster.kill(id)
        cluster.restart(id, isr.length > 1 && random.below(2) === 0 ? round : null)
      }
      await clock.advance(random.pick([2, 20, 1500]))
    }
    await clock.advance(3000)
    assert.equal(await write(nextWrite()), `${startOffset}-${offsets.at(-1)! + 1}`)
    assert.equal(cluster.partition('t').isr.length, 3)
    const bytes = readLog(logOf(1))
    assert.deepEqual(
      listBatches(bytes).filter(Number.isInteger),
      offsets.filter(one => one >= startOffset),
    )
    for (const id of [2, 3]) assert.deepEqual(readLog(logOf(id)), bytes)
  })
}

test(`damaged requests and batches never hurt the broker or its log (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  const { cluster, clock } = await startCopy()
  const { broker } = cluster.node(1)
  const damage = (bytes: Buffer, from: number): void => {
    for (let left = 1 + random.below(3); left > 0; left--) {
      bytes[from + random.below(bytes.length - from)] = random.pick([0, 1, 0x20, 0x7f, 0xff, random.below(256)])
    }
  }
  const { left } = broker.budget
  const topicId = broker.createTopic('alone', 1, { config: { copyWriter: WRITER } })
  const { log } = broker.replicas.partitionOf('alone', 0)
  for (let round = 0; round < 400; round++) {
    const batches = [sourceBatch(log.logEndOffset, inTransaction(1)), sourceMarker(log.logEndOffset + 1, 'ABORT', 1)]
    const isInBatch = round % 2 === 0
    for (const batch of isInBatch ? [random.pick(batches)] : []) {
      damage(batch, 21)
      stampCrc(batch, 0)
    }
    const client = cluster.client(1)
    const frame = client.frame(
      WriteCopies,
      1,
      copyRequest(topicId, { records: Buffer.concat(batches), abortsOpen: true }),
    )
    // Spare the header and the tag number. Without them it is another request.
    if (!isInBatch) damage(frame, frame.indexOf('b0ea01', 0, 'hex') + 3)
    client.transport.feed(frame)
    await clock.settle()
    if ((client.transport.isEnded || client.transport.isDestroyed) && !isInBatch) continue
    const response = client.receive(WriteCopies, 1).copies!
    for (const { errorCode, errorMessage } of [response, ...response.results]) {
      assert.notEqual(errorCode, ErrorCode.UNKNOWN_SERVER_ERROR, String(errorMessage))
    }
  }
  const bytes = readLog(log)
  assert.ok(log.size > 0 && [...batchPositions(bytes)].every(at => hasValidCrc(bytes, at)))
  assert.deepEqual([log.failure, broker.budget.left], [null, left])
  assertNoErrors(cluster.logger.lines)
})
