import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { SweepResponse, TransactionDecision } from '#src/coordinator/transaction/transaction-commands.js'
import { TransactionFinisher } from '#src/coordinator/transaction/transaction-finisher.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../support.js'

const NOTHING: SweepResponse = { decisions: [], producerIdsNeeded: 0 }
const refuse = () => Promise.reject(new ApiError(ErrorCode.NOT_ENOUGH_REPLICAS))

function decision(transactionalId: string, offset: number, topics = [{ name: 't', partitions: [0] }]) {
  const epochs = { producerEpoch: offset, coordinatorPartition: 0, coordinatorEpoch: 0, transactionVersion: 2 }
  return { offset, order: { transactionalId, producerId: 7, isCommit: true, topics, ...epochs } }
}

/**
 * Returns a finisher that has done its first sweep at time 0, and sweeps every 10 s.
 * The test decides when markers are written.
 */
async function begin() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const shard = {
    sweep: (_newProducerIds: readonly number[]): Promise<SweepResponse> => Promise.resolve(NOTHING),
    complete: (): Promise<null> => Promise.resolve(null),
  }
  /** The finisher's actions, such as `markers 5` or `complete x 5 at 0`. Here 5 is the offset of the prepare record. */
  const events: string[] = []
  const writers = new Map<number, (isWritten: boolean) => void>()
  let producerId = 1000
  const finisher = new TransactionFinisher({
    submit: command => {
      const what = command.type === 'sweep' ? 'sweep' : `complete ${command.transactionalId} ${command.decisionOffset}`
      events.push(`${what} at ${clock.now()}`)
      return command.type === 'sweep' ? shard.sweep(command.newProducerIds) : shard.complete()
    },
    markers: {
      send: ({ producerEpoch: offset }) => {
        events.push(`markers ${offset}`)
        return new Promise(resolve => writers.set(offset, resolve))
      },
      forget: () => {},
      close: () => {},
    },
    nextProducerId: () => Promise.resolve(producerId++),
    intervalMs: () => 10_000,
    clock,
    logger,
  })
  /** Lets time pass, and returns the events since the last call. */
  const after = async (ms = 0) => {
    await clock.advance(ms)
    return events.splice(0)
  }
  const write = (offset: number, isWritten = true) => {
    writers.get(offset)!(isWritten)
    return after()
  }
  assert.deepEqual(await after(), ['sweep at 0'])
  return { clock, logger, shard, finisher, after, write }
}

function found(...decisions: TransactionDecision[]): SweepResponse {
  return { decisions, producerIdsNeeded: 0 }
}

/** Returns an object whose `value` is 'pending' until the promise resolves, and then the promise's result. */
function watched<T>(promise: Promise<T>): { value: T | 'pending' } {
  const outcome: { value: T | 'pending' } = { value: 'pending' }
  void promise.then(value => (outcome.value = value))
  return outcome
}

test('a transaction is recorded as complete only after all its markers are written', async () => {
  const { finisher, after, write } = await begin()
  finisher.finish(decision('x', 5))
  finisher.finish(decision('y', 6))
  assert.deepEqual(await after(), ['markers 5', 'markers 6'])
  assert.deepEqual(await write(5), ['complete x 5 at 0'])
  assert.deepEqual(await write(6, false), [])
})

test('a transaction without partitions is complete at once', async () => {
  const { finisher, after } = await begin()
  finisher.finish(decision('x', 5, []))
  assert.deepEqual(await after(), ['complete x 5 at 0'])
})

test('while markers are being written, only a later decision of the same id causes new ones', async () => {
  const { finisher, after, write } = await begin()
  for (const offset of [5, 5, 4, 8, 5]) finisher.finish(decision('x', offset))
  assert.deepEqual(await after(), ['markers 5', 'markers 8'])
  await write(5)
  finisher.finish(decision('x', 8))
  assert.deepEqual(await after(), [], 'the end of the earlier transaction does not end the later one')
})

test('a slow sweep does not repeat the markers of a transaction that was completed meanwhile', async () => {
  const { finisher, shard, after, write } = await begin()
  const sweep = Promise.withResolvers<SweepResponse>()
  shard.sweep = () => sweep.promise
  finisher.finish(decision('x', 5))
  assert.deepEqual(await after(10_000), ['markers 5', 'sweep at 10000'])
  await write(5)
  sweep.resolve(found(decision('x', 5), decision('y', 6)))
  assert.deepEqual(await after(), ['markers 6'])
})

test('waiting for a transaction ends when it is recorded as complete, or at the time limit', async () => {
  const { finisher, shard, after, write } = await begin()
  const completion = Promise.withResolvers<null>()
  shard.complete = () => completion.promise
  finisher.finish(decision('x', 5))
  const waits = [finisher.waitFor('other', 1000), finisher.waitFor('x', 1000), finisher.waitFor('x', 2000)].map(watched)
  const outcomes = () => waits.map(({ value }) => value)
  await write(5)
  await after(999)
  assert.deepEqual(outcomes(), [true, 'pending', 'pending'])
  await after(1)
  assert.deepEqual(outcomes(), [true, false, 'pending'])
  completion.resolve(null)
  await after()
  assert.deepEqual(outcomes(), [true, false, true])
})

test('recording the end is repeated after growing pauses, until it succeeds', async () => {
  const { finisher, shard, logger, after } = await begin()
  shard.complete = refuse
  finisher.finish(decision('x', 5, []))
  assert.deepEqual(
    await after(700),
    [0, 100, 300, 700].map(ms => `complete x 5 at ${ms}`),
  )
  assert.equal(logger.lines.length, 4)
  shard.complete = () => Promise.resolve(null)
  assert.deepEqual(await after(9000), ['complete x 5 at 1500'])
})

test('sweeps are regular, and one that fails is repeated after growing pauses', async () => {
  const { shard, after } = await begin()
  const sweepsAt = (...times: number[]) => times.map(ms => `sweep at ${ms}`)
  assert.deepEqual(await after(20_000), sweepsAt(10_000, 20_000))
  shard.sweep = refuse
  assert.deepEqual(await after(10_700), sweepsAt(30_000, 30_100, 30_300, 30_700))
  shard.sweep = () => Promise.resolve(NOTHING)
  assert.deepEqual(await after(10_000), sweepsAt(31_500))
  shard.sweep = refuse
  assert.deepEqual(await after(1100), sweepsAt(41_500, 41_600, 41_800), 'a success makes the pauses short again')
})

test('hurrying causes an early sweep, but at most one in 100 ms', async () => {
  const { finisher, after } = await begin()
  await after(5000)
  finisher.hurry()
  assert.deepEqual(await after(), ['sweep at 5000'])
  finisher.hurry()
  finisher.hurry()
  assert.deepEqual(await after(1000), ['sweep at 5100'])
})

test('a sweep gets the new producer ids that it needs, at most 100 at once', async () => {
  const { shard, after } = await begin()
  const given: (readonly number[])[] = []
  let producerIdsNeeded = 102
  shard.sweep = newProducerIds => {
    given.push(newProducerIds)
    producerIdsNeeded -= newProducerIds.length
    return given.length > 3 ? refuse() : Promise.resolve({ decisions: [], producerIdsNeeded })
  }
  await after(10_000)
  assert.deepEqual(given, [[], Array.from({ length: 100 }, (_, index) => 1000 + index), [1100, 1101]])
})

test('a sweep on demand waits for the markers that it has caused, but not beyond the time limit', async () => {
  const { finisher, shard, after, write } = await begin()
  shard.sweep = () => Promise.resolve(found(decision('x', 5), decision('y', 6)))
  const [patient, hasty] = [watched(finisher.sweepNow(5000)), watched(finisher.sweepNow(1000))]
  await after()
  await write(5)
  await after(1000)
  assert.deepEqual([patient.value, hasty.value], ['pending', undefined])
  await write(6)
  assert.equal(patient.value, undefined)
})

test('an unexpected error of a sweep is not hidden', async () => {
  const { finisher, shard } = await begin()
  shard.sweep = () => Promise.reject(new TypeError('a bug'))
  await assert.rejects(finisher.sweepNow(1000), /a bug/)
})

test('an unexpected error while recording the end is thrown instead of retried', async t => {
  const { finisher, shard, after } = await begin()
  // Remove the test runner's listener, which would fail the test because of the expected unhandled rejection.
  const listeners = process.listeners('unhandledRejection')
  const errors: unknown[] = []
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', error => errors.push(error))
  t.after(() => {
    process.removeAllListeners('unhandledRejection')
    for (const listener of listeners) process.on('unhandledRejection', listener)
  })
  const bug = new TypeError('a bug')
  shard.complete = () => Promise.reject(bug)
  finisher.finish(decision('x', 5, []))
  assert.deepEqual([await after(1000), errors], [['complete x 5 at 0'], [bug]])
})

test('after close, nothing is sent, recorded or logged, and no timer is left', async () => {
  const { finisher, shard, logger, clock, after, write } = await begin()
  const completion = Promise.withResolvers<null>()
  shard.complete = () => completion.promise
  finisher.finish(decision('recording', 5, []))
  finisher.finish(decision('writing', 6))
  await after(1000)
  finisher.close()
  finisher.finish(decision('late', 7))
  refuse().catch(completion.reject)
  assert.deepEqual(await write(6), [])
  assert.deepEqual([logger.lines, clock.timerCount], [[], 0])
})

heapTest('finished transactions, past sweeps and waits that have ended take no memory', async () => {
  const { finisher, after } = await begin()
  finisher.finish(decision('stuck', 0))
  let offset = 0
  const work = async (rounds: number) => {
    for (let round = 0; round < rounds; round++) {
      for (let count = 0; count < 100; count++) {
        const transactionalId = `id-${++offset}`
        finisher.finish(decision(transactionalId, offset, []))
        for (const id of [transactionalId, 'stuck']) void finisher.waitFor(id, 0)
      }
      await after(10_000)
    }
    // Measure twice. The test runner frees its entry for a promise one event loop turn after the promise is collected.
    liveMemory()
    await after()
    return liveMemory().heapUsed
  }
  const before = await work(10)
  const growth = (await work(20)) - before
  assert(growth < 150_000, `the heap has grown by ${growth} bytes`)
})
