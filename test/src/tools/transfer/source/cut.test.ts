/** The proof of the cut, on many random histories. Offsets are times, and sample `n` is taken between `n` and `n + 1`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unique } from '#src/base/lists.js'
import { findCut, type IdleCoordinatorSample, type TxnPart } from '#src/tools/transfer/source/cut.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

const PARTITIONS = ['a', 'b', 'c']
const RUNS = 4000

interface Written {
  readonly partition: string
  readonly times: readonly number[]
  markerTime: number
}

interface Transaction {
  readonly producerId: number
  readonly epoch: number
  readonly isCommit: boolean
  readonly decisionTime: number
  readonly written: readonly Written[]
}

function historyOf(producerId: number, random: SeededRandom): Transaction[] {
  const history: Transaction[] = []
  const pace = random.pick([0.05, 0.3, 1])
  const bumps = random.pick([1, 8])
  const step = () => pace * random.next() * random.pick([0.1, 0.1, 1, 1, 4])
  for (let time = -3, epoch = 0; time < 7; epoch += Number(random.below(bumps) === 0)) {
    const partitions = unique([0, 1, 2].map(() => random.pick(PARTITIONS)))
    const written = partitions.map(partition => {
      return { partition, times: Array.from({ length: 1 + random.below(2) }, () => (time += step())), markerTime: 0 }
    })
    const decisionTime = (time += step())
    for (const one of written) one.markerTime = decisionTime + step()
    time = Math.max(...written.map(({ markerTime }) => markerTime))
    history.push({ producerId, epoch, isCommit: random.below(8) > 0, decisionTime, written })
  }
  return history
}

function observe(random: SeededRandom) {
  const history = [0, 1].flatMap(id => historyOf(id, random))
  const slots = [...Array(2 + random.below(5)).keys()]
  const samples = new Map(PARTITIONS.map(name => [name, slots.map(slot => slot + random.pick([0.001, 0.5, 0.999]))]))
  const slotOf = (partition: string, time: number) => samples.get(partition)!.findIndex(sample => time < sample)
  const all = history.flatMap(({ written }) => written)
  const parts = new Map<Written, TxnPart>()
  for (const { producerId, epoch, isCommit, written } of history) {
    // The transaction consumes one partition up to its last stable offset.
    const input = random.pick(PARTITIONS)
    const readTime = written[0]!.times[0]!
    const open = all.filter(one => one.partition === input && one.markerTime > readTime)
    const consumed = [{ partition: input, offset: Math.min(readTime, ...open.map(({ times }) => times[0]!)) }]
    for (const one of written) {
      const { partition, times, markerTime } = one
      const seen = unique(times.map(time => slotOf(partition, time))).filter(slot => slot >= 0)
      const slot = slotOf(partition, markerTime)
      const marker = slot < 0 ? null : { isCommit, slot, offset: markerTime, timestamp: random.next() }
      if (seen.length === 0 || slot === 0) continue
      parts.set(one, { partition, producerId, firstOffset: times[0]!, epoch, slots: seen, marker, consumed })
    }
  }
  const isWriting = (producerId: number, time: number) =>
    history.some(
      one => one.producerId === producerId && one.decisionTime < time && one.written.some(w => w.markerTime > time),
    )
  const idleSamples: IdleCoordinatorSample[] = slots
    .flatMap(slot => [0, 1].map(producerId => ({ producerId, slot })))
    .filter(({ producerId, slot }) => random.below(4) === 0 && !isWriting(producerId, slot))
  const cut = findCut([...parts.values()], idleSamples, slots.length - 1)
  const isKept = (one: Written) => {
    const slot = slotOf(one.partition, one.markerTime)
    return slot === 0 || (slot > 0 && !cut.late.has(parts.get(one)!))
  }
  return { history, parts, cut, isKept }
}

test('a proven cut splits no transaction, and keeps what its transactions have consumed', () => {
  const seed = testSeed()
  let proofs = 0
  for (let run = 0; run < RUNS; run++) {
    const message = `SEED=${seed + run}`
    const { history, parts, cut, isKept } = observe(new SeededRandom(seed + run))
    const doubtful = [...cut.guessed, ...cut.assumed]
    proofs += 2 - doubtful.length
    const proven = history.filter(({ producerId, isCommit }) => isCommit && !doubtful.includes(producerId))
    for (const [at, { producerId, written }] of proven.entries()) {
      if (!written.some(isKept)) continue
      assert.ok(written.every(isKept), message)
      if (proven[at - 1]?.producerId === producerId) assert.ok(proven[at - 1]!.written.every(isKept), message)
      for (const { partition, offset } of cut.isCausal ? written.flatMap(one => parts.get(one)?.consumed ?? []) : []) {
        assert.ok(![...cut.late].some(part => part.partition === partition && part.firstOffset < offset), message)
      }
    }
  }
  // Two to six samples are far fewer than a backup would take.
  assert.ok(proofs > RUNS / 2, `SEED=${seed}: only ${proofs} proofs`)
})
