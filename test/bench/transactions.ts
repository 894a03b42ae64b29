import { join } from 'node:path'
import { alternate, byName, describeTiming, warmUp } from './alternate.js'
import { discardAtEnd, kafka, ottla, type Running, start } from './brokers.js'
import { readFlags, turnFlags } from './flags.js'
import { createPartitions, untilServed } from './partitions.js'
import { compileLoad, publishRows, temporaryFolder } from './table.js'
import { type Figure, isSelected, p50, p99, perCpu, rate, runLoad, type Work } from './works.js'

const ABOUT = `Compares a broker of Ottla with one of Apache Kafka. Producers use the protocol of transaction.version 2.
CPU time is counted from the moment when all producers have their ids.`

const FLAGS = turnFlags(6, 30)

/** The topics of createPartitions. Records to read are in the second one. */
const TOPIC = 'partitions-0'
const FILLED = 'partitions-1'
const PARTITIONS = 4
const FILL_MIB = 256
/** See RUN_IN_SECONDS in works.ts. */
const RUN_IN_SECONDS = 2

const transactions: Figure = { name: 'transactions', unit: '/s', of: m => m.req_s }
const cpu: Figure = { name: 'CPU', unit: '%', of: m => (100 * m.cpuSeconds) / m.seconds }

const small = ['--batches', '1', '--batch', '1024', '--record', '900']
const large = ['--batches', '10', '--batch', '16384', '--record', '1024']
const fetch = ['fetch', '--fetch-max', String(1 << 20)]

const WORKS: readonly Work[] = [
  {
    name: 'transactions of 10 x 16 KiB to 4 partitions',
    topic: TOPIC,
    args: ['transactions', '--producers', '4', ...large],
    figures: [perCpu, rate, p99],
  },
  {
    name: 'small transactions, 10 producers, 10/s each',
    topic: TOPIC,
    args: ['transactions', '--producers', '10', '--txn-rate', '10', ...small],
    figures: [p50, p99, cpu],
  },
  {
    name: 'small transactions, one after the other',
    topic: TOPIC,
    args: ['transactions', '--producers', '1', ...small],
    figures: [transactions, p99],
  },
  {
    name: '1,000 producers, 1/s each',
    topic: TOPIC,
    args: ['transactions', '--producers', '1000', '--txn-rate', '1', ...small],
    figures: [cpu, p99],
  },
  {
    name: 'fetch 10 % aborted, read_uncommitted',
    topic: FILLED,
    args: fetch,
    figures: [rate, perCpu],
  },
  {
    name: 'fetch 10 % aborted, read_committed',
    topic: FILLED,
    args: [...fetch, '--isolation', '1'],
    figures: [rate, perCpu],
  },
]

export async function transactionBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('transactions', ABOUT, FLAGS, args)
  const works = WORKS.filter(({ name }) => isSelected(name, values))
  const folder = temporaryFolder()
  const timing = { ...values, load: compileLoad(folder), warmSeconds: values.warm, runInSeconds: RUN_IN_SECONDS }
  await using brokers = discardAtEnd<Running[]>([])
  for (const kind of [ottla, ...(values['skip-kafka'] ? [] : [kafka])]) {
    const broker = await start(kind, join(folder, kind.name))
    brokers.push(broker)
    await createPartitions(kind.port, 2, PARTITIONS)
    await untilServed(kind.port, 2, PARTITIONS)
    if (works.some(({ topic }) => topic === FILLED)) await fill(timing.load, broker)
    await warmUp(timing, broker, works)
  }
  const rows = await alternate(timing, byName(brokers), works)
  publishRows('transactions', rows, describeTiming(timing), works.length === WORKS.length)
}

/** Writes the records for the fetch. Every tenth transaction is aborted. */
async function fill(load: string, broker: Running): Promise<void> {
  const args = ['transactions', '--producers', '4', ...large, '--abort', '10', '--mib', String(FILL_MIB)]
  await runLoad(load, broker, FILLED, args, 60)
}
