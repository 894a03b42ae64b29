import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import type { IoMode } from '#storage/directory-io.js'
import { isDiskError } from '#storage/disk.js'
import { LogError } from '#storage/log-error.js'
import { type Fault, SimDisk } from '../../support/disks/sim-disk.js'
import { SeededRandom } from '../../support/random.js'
import { checkLog } from '../check.js'
import { faultStep, put, records, startMs } from '../support.js'
import { type JournalRig, journalRig } from './support.js'

const PARTITIONS = [0, 1, 2]
const CONFIG = { segmentBytes: 2500, retentionBytes: 3000 }

/** The acknowledged values of each partition, by their offsets. */
type Ledger = Map<number, string>[]

/** Appends, truncates, expires and deletes at random, with several acknowledgements outstanding. */
async function work(rig: JournalRig, ledger: Ledger, seed: number, steps: number): Promise<void> {
  const random = new SeededRandom(seed)
  const epochs = PARTITIONS.map(partition => rig.log(partition).latestEpoch + 1)
  for (let step = 0; step < steps; step++) {
    const partition = random.pick(PARTITIONS)
    const log = rig.log(partition)
    const forget = (isGone: (offset: number) => boolean): void => {
      ledger[partition] = new Map([...ledger[partition]!].filter(([offset]) => !isGone(offset)))
    }

    const choice = random.below(40)
    if (choice < 2) {
      const offset = Math.max(log.logStartOffset, log.logEndOffset - 1 - random.below(4))
      forget(other => other >= offset)
      epochs[partition]!++
      log.truncateTo(offset)
    } else if (choice === 2) {
      forget(() => true)
      rig.directory.deleteLog(log, startMs)
    } else if (choice === 3) {
      forget(offset => offset < log.activeBaseOffset)
      log.deleteOldSegments(startMs, log.logEndOffset)
    } else if (choice === 4) {
      rig.directory.tidyJournal()
      await rig.directory.checkpointRecoveryPoints()
      if (random.below(2) === 0) await settle().then(() => rig.directory.tidyJournal())
    } else {
      const value = `${seed}.${step}`.padEnd(choice === 5 ? 700 : 150, '-')
      const offset = put(log, [value], {}, epochs[partition])
      const acknowledged = ledger[partition]!
      const isExpired = () => ledger[partition] !== acknowledged
      log.makeDurable().then(() => isExpired() || acknowledged.set(offset, value), expectFault)
    }
    if (random.below(3) === 0) await settle()
    else for (let turn = random.below(12); turn > 0; turn--) await null
  }
}

function expectFault(error: unknown): void {
  if (!(error instanceof LogError) && !isDiskError(error)) throw error
}

/** Runs a process until its work is done or its disk has failed. */
async function run(disk: SimDisk, mode: IoMode, use: (rig: JournalRig) => Promise<void>): Promise<void> {
  let rig: JournalRig | undefined
  try {
    rig = journalRig(disk, mode, CONFIG)
    await use(rig)
  } catch (error) {
    expectFault(error)
  }
  await settle()
  rig?.directory.abandon()
}

function expectAll(disk: SimDisk, ledger: Ledger, what: string): void {
  const rig = journalRig(disk, 'inline', CONFIG)
  assert.deepEqual(rig.notes, [], what)
  for (const partition of PARTITIONS) {
    const log = rig.log(partition)
    checkLog(log)
    const stored = new Map(records(log).map(({ offset, value }) => [offset, String(value)]))
    for (const [offset, value] of ledger[partition]!)
      assert.equal(stored.get(offset), value, `${what}: offset ${offset} of partition ${partition}`)
  }
}

/** Runs a workload once for each of its I/O operations, with a fault in that operation. */
async function failEach(
  mode: IoMode,
  seed: number,
  fault: Fault,
  after: (disk: SimDisk, ledger: Ledger, at: number) => Promise<SimDisk>,
) {
  for (let at = 1, isReached = true; isReached; at += faultStep()) {
    const [disk, ledger]: [SimDisk, Ledger] = [new SimDisk(), PARTITIONS.map(() => new Map())]
    disk.failAt(at, fault)
    await run(disk, mode, rig => work(rig, ledger, seed, 90))
    isReached = disk.ioCount >= at
    expectAll(await after(disk, ledger, at), ledger, `seed ${seed}, ${fault} at ${at} (${disk.trace[at - 1]})`)
  }
}

const firstSeed = Number(process.env.SEED ?? 1)

for (const [index, mode] of (['inline', 'adaptive', 'queued'] as const).entries()) {
  test(`${mode}: a power failure at any point, and another during the next start, loses nothing`, () =>
    failEach(mode, firstSeed + index, 'crash', async (disk, ledger, at) => {
      const next = disk.crashed(at)
      next.failAt(1 + (at % 60), 'crash')
      await run(next, mode, rig => work(rig, ledger, at, 6))
      return next.crashed(at)
    }))

  test(`${mode}: a failure at any point, a restart without a reboot and then a power failure lose nothing`, () =>
    failEach(mode, firstSeed + 3 + index, 'EIO', async (disk, ledger, at) => {
      const next = disk.killed()
      // The kill, or the failing disk, may have prevented the marker.
      if (at % 2 === 0) next.remove('/data/io-failed')
      await run(next, mode, rig => work(rig, ledger, at, 12))
      return next.crashed(at)
    }))
}
