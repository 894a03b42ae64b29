import assert from 'node:assert/strict'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { unknownMetadata } from '#src/coordinator/transaction/next-metadata.js'
import { partitionSet } from '#src/coordinator/transaction/partition-set.js'
import { decodeTransactionRecord, transactionRecord } from '#src/coordinator/transaction/records.js'
import { TransactionMachine } from '#src/coordinator/transaction/transaction-machine.js'
import type { TransactionConfig } from '#src/coordinator/transaction/transaction-turn.js'
import { heapBytes, heapTest } from '../../../support/heap.js'

/** Loads transactional ids whose transactions have partitions of several topics, as a coordinator does at start. */
function load(ids: number, topics: number, partitions: number): readonly [TransactionMachine, number] {
  const budget = new StateBudget(Infinity)
  const machine = new TransactionMachine({
    config: {} as TransactionConfig,
    partition: 0,
    log: { batchBytesMax: 1e6, endOffset: 0, leaderEpoch: 0 },
    transactionVersion: () => 2,
    account: budget.open(),
  })
  for (let offset = 0; offset < ids; offset++) {
    const added = Array.from({ length: topics }, (_, topic) => ({
      name: `orders-${topic}`,
      partitions: Array.from({ length: partitions }, (_, partition) => partition),
    }))
    const metadata = {
      ...{ ...unknownMetadata(offset), previousProducerId: offset, producerEpoch: 3, timeoutMs: 60_000 },
      ...({ state: topics === 0 ? 'Empty' : 'Ongoing', partitions: partitionSet(added) } as const),
      ...{ startMs: 1.75e12 + offset, lastUpdateMs: 1.75e12 + offset, clientTransactionVersion: 2 },
    }
    const { key, value } = transactionRecord(`orders-service-${offset}`, metadata, 2)
    machine.replay(decodeTransactionRecord(key, value)!, { offset, producerId: -1 })
  }
  return [machine, budget.bytes]
}

/** In a function of its own, so that nothing of one measurement is left when the next begins. */
function measure(...sizes: Parameters<typeof load>): { readonly real: number; readonly counted: number } {
  const before = heapBytes()
  const [machine, counted] = load(...sizes)
  const real = heapBytes() - before
  assert.equal(machine.transactions.size, sizes[0])
  return { real, counted }
}

heapTest('the memory counted for transactions matches the heap', () => {
  measure(10, 1, 1)
  for (const sizes of [
    [20_000, 0, 0],
    [10_000, 1, 1],
    [2000, 10, 3],
    [200, 3, 500],
  ] satisfies Parameters<typeof load>[]) {
    const { real, counted } = measure(...sizes)
    const what = `ids, topics, partitions ${sizes}: ${real} bytes, counted ${counted}`
    assert.ok(counted > 0.8 * real && counted < 1.4 * real, what)
  }
})
