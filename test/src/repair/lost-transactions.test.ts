import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { offsetName } from '#storage/file-names.js'
import { flip } from '../../storage/integrity/support.js'
import { marker, put, records } from '../../storage/support.js'
import { ALL, DamagedCluster } from './support.js'

const FIRST = 12
const PATH = `/a/t-0/${offsetName(FIRST)}.log`

/** A value is a batch of the producer with its first letter. A marker is written as `a:COMMIT`. */
type Step = string
const idOf = (step: Step): number => step.charCodeAt(0)

/** Appends the steps to a new segment of the only replica. Returns where each of them ends in the file. */
async function withSteps(t: TestContext, steps: readonly Step[]) {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const [log, { leaderEpoch }] = [c.log(1), c.partition(1)]
  c.roll([1])
  const sequences = new Map<number, number>()
  const ends = steps.map(step => {
    const producerId = idOf(step)
    const type = step.split(':')[1] as 'ABORT' | 'COMMIT' | undefined
    if (type !== undefined) marker(log, type, producerId, { leaderEpoch })
    else {
      const baseSequence = sequences.get(producerId) ?? 0
      sequences.set(producerId, baseSequence + 1)
      const timestamp = c.cluster.clock.wallTime()
      put(log, [step], { producerId, producerEpoch: 0, baseSequence, isTransactional: true, timestamp }, leaderEpoch)
    }
    return log.activeSegmentBytes
  })
  await c.produce('plain')
  return { c, ends }
}

async function giveUp(c: DamagedCluster): Promise<void> {
  await c.scrub(1)
  await c.ask(1, { action: 'give-up', topic: 't', partition: 0, ranges: c.status(1).damaged[0]!.missing })
  await c.whenRepaired(1)
}

/** Returns the values of the steps that a `read_committed` consumer gets. */
function committed(c: DamagedCluster): string[] {
  const log = c.log(1)
  const aborted = log.abortedTransactions(FIRST, log.logEndOffset)
  const isAborted = (offset: number, value: string) =>
    aborted.some(one => one.producerId === idOf(value) && one.firstOffset <= offset && offset < one.lastOffset)
  return records(log, FIRST, log.lastStableOffset(log.logEndOffset))
    .filter(({ offset, value }) => !isAborted(offset, String(value)))
    .map(({ value }) => String(value))
}

const CASES = [
  {
    name: 'a transaction whose ABORT marker is given up stays aborted',
    steps: ['a1', 'a:ABORT', 'a2', 'a:COMMIT'],
    lost: 1,
    expected: ['a2', 'plain'],
  },
  {
    name: 'a transaction whose COMMIT marker is given up stays committed, although others were open too',
    steps: ['a1', 'b1', 'b:COMMIT', 'a:COMMIT', 'b2', 'b:ABORT'],
    lost: 2,
    expected: ['a1', 'b1', 'plain'],
  },
  {
    name: "a transaction does not hang if its producer's last marker is given up",
    steps: ['a1', 'a:COMMIT'],
    lost: 1,
    expected: ['a1', 'plain'],
  },
  {
    name: 'giving up the batch of another producer leaves a committed transaction whole',
    steps: ['a1', 'b1', 'a2', 'a:COMMIT', 'b:COMMIT'],
    lost: 1,
    expected: ['a1', 'a2', 'plain'],
  },
  {
    name: 'giving up the batch of another producer leaves a running transaction open',
    steps: ['a1', 'b1', 'b:COMMIT'],
    lost: 1,
    expected: [],
  },
]

for (const { name, steps, lost, expected } of CASES) {
  test(name, async t => {
    const { c, ends } = await withSteps(t, steps)
    flip(c.node(1).disk, PATH, ends[lost]! - 2, 3)
    await giveUp(c)
    assert.deepEqual(committed(c), expected)
    await c.restart(1, () => {})
    await c.scrub(1)
    assert.deepEqual([committed(c), c.status(1).damagedCount], [expected, 0])
  })
}

test('a transaction is aborted if its marker is cut out of a file whose transaction index is lost', async t => {
  const { c, ends } = await withSteps(t, ['a1', 'a:ABORT', 'a2', 'a:COMMIT'])
  c.roll([1])
  await c.restart(1, () => {
    const { disk } = c.node(1)
    const bytes = disk.readFile(PATH)
    disk.writeFile(PATH, Buffer.concat([bytes.subarray(0, ends[0]), bytes.subarray(ends[1])]))
    disk.remove(PATH.replace(/log$/, 'txnindex'))
  })
  await giveUp(c)
  assert.deepEqual(committed(c), ['a2', 'plain'])
})

test('the only replica waits for an operator if it loses a marker at its end, and then aborts', async t => {
  const { c, ends } = await withSteps(t, ['a1', 'a:ABORT'])
  await c.restart(1, () => c.node(1).disk.open(PATH).truncate(ends[0]!))
  await giveUp(c)
  await c.produce('later')
  assert.deepEqual(committed(c), ['later'])
})

for (const [loss, keptCount, lose] of [
  ['its last segment', 8, (c: DamagedCluster) => c.node(1).disk.remove(c.fileOf(8))],
  ['its last batches', 9, (c: DamagedCluster) => c.node(1).disk.open(c.fileOf(8)).truncate(c.batchBytes)],
] as const) {
  for (const policy of ['delete', 'compact']) {
    test(`with the policy ${policy}, the only replica uses no offset again after it has lost ${loss}`, async t => {
      const c = await DamagedCluster.start(t, { 'cleanup.policy': policy }, {}, [1])
      await c.restart(1, () => lose(c))
      await c.whenRepaired(1)
      await c.produce('new', 'new')
      await c.restart(1, () => {})
      await c.scrub(1)
      assert.deepEqual(c.values(1), [...ALL.slice(0, keptCount), 'new'])
      assert.deepEqual([records(c.log(1)).at(-1)!.offset, c.status(1).damagedCount], [12, 0])
    })
  }
}

for (const file of ['replication', 'recovery-point']) {
  test(`a wrong ${file}-offset-checkpoint alone makes no gap`, async t => {
    const c = await DamagedCluster.start(t, {}, {}, [1])
    const path = `/a/${file}-offset-checkpoint`
    const raised = () => Buffer.from(String(c.node(1).disk.readFile(path)).replace('t 0 12', 't 0 92'))
    await c.restart(1, () => c.node(1).disk.writeFile(path, raised()))
    assert.equal(c.log(1).logEndOffset, 12)
  })
}
