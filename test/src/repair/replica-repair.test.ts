import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { RepairMachine, type ReplicaView } from '#src/repair/repair-machine.js'
import { ReplicaRepair } from '#src/repair/replica-repair.js'
import { LogError } from '#storage/log-error.js'
import { BATCH_BYTES, examineAll, filled, flip, reopen } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'
import type { Rig } from '../../storage/support.js'
import { amongPeers } from './mock-peers.js'

const COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false } } }

/** Returns what the machine is told about a replica. */
function viewOf(t: TestContext, made: Rig, fields: object = {}, partFields: object = {}): ReplicaView {
  const { partition, parts, change } = amongPeers(made)
  change(fields)
  const { mock } = t.mock.method(RepairMachine.prototype, 'step')
  new ReplicaRepair(partition, { ...parts, ...partFields }).retry()
  mock.restore()
  return mock.calls[0]!.arguments[1]!
}

test('a replica counts as released only under a leader that keeps it out of the ISR', async t => {
  const made = await filled()
  const roleOf = (isLeaderAccounting: boolean, isReleased: boolean) =>
    viewOf(t, made, { isr: [2], isLeaderAccounting }, { isReleased: () => isReleased }).role
  assert.deepEqual(
    [roleOf(true, true), roleOf(false, true), roleOf(true, false)],
    ['released', 'out of sync', 'out of sync'],
  )
})

test('a replica can be released if the ISR can spare it, and it can be handed over', async t => {
  const made = await filled()
  const can = (isr: number[], canHandOver: boolean) =>
    viewOf(t, made, { isr }, { canHandOver: () => canHandOver }).canBeReleased
  assert.deepEqual([can([1, 2], true), can([1, 2], false), can([1], true)], [true, false, false])
  assert.deepEqual(
    [0, -1].map(leaderId => viewOf(t, made, { leaderId }).hasLeader),
    [true, false],
  )
})

test('a compacted log that has lost files is not refetched for the sake of compaction', async t => {
  const lost = await reopen(await filled(COMPACTED), disk => disk.remove(fileOf(4, '.log')))
  assert.deepEqual(
    [await filled(COMPACTED), lost, await filled()].map(made => viewOf(t, made).needsCompaction),
    [true, false, false],
  )
})

test('the status has damage from the moment that it is known, but no suspicion', async () => {
  const made = await filled()
  const { partition, parts } = amongPeers(made)
  const repair = new ReplicaRepair(partition, parts)
  assert.equal(repair.describe(), null)
  flip(made.disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2)
  await examineAll(partition.log)
  assert.deepEqual(repair.describe()?.ranges, [{ fromOffset: 5, toOffset: 6 }])
})

test('an attempt logs an error only if nothing explains it, and passes on a failed assertion', async t => {
  const levelOf = async (error: Error, isClosed = false) => {
    const made = await filled()
    const { partition, parts } = amongPeers(made)
    const levels: string[] = []
    const logger = { ...parts.logger, debug: () => levels.push('debug'), error: () => levels.push('error') }
    const repair = new ReplicaRepair(partition, { ...parts, logger })
    t.mock.method(repair.remedies, 'run', async () => {
      if (isClosed) await made.directory.close(7, () => 16)
      throw error
    })
    await repair.attempt()
    return String(levels)
  }
  assert.equal(await levelOf(new Error('odd')), 'error')
  assert.equal(await levelOf(new Error('odd'), true), 'debug')
  assert.equal(await levelOf(new LogError('OFFSET_OUT_OF_RANGE', 'changed')), 'debug')
  await assert.rejects(levelOf(new assert.AssertionError({ message: 'bug' })), /bug/)
})
