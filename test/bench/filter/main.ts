import assert from 'node:assert/strict'
import { join } from 'node:path'
import { batches } from '#src/base/lists.js'
import { pythonPackages, succeeds, systemPackages } from '../../compat/cache.js'
import { versions } from '../../compat/versions.js'
import { number, text, toggle } from '../../harness/flags.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { connectTo } from '../../support/cluster-client.js'
import { registryJson } from '../../support/registry/registry-request.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { eventually } from '../../support/wait.js'
import { withoutSyncs } from '../brokers.js'
import { formatCells } from '../cells.js'
import { produceToEach, timeCommand } from '../commands.js'
import { readFlags } from '../flags.js'
import { describeRounds, publish } from '../page.js'
import { Figures, temporaryFolder } from '../table.js'
import { CUSTOMER, PAYMENT_SCHEMA, paymentBatches } from './payments.js'
import { measureWaits } from './waits.js'

const PARTITIONS = 6
const FILTER = `value.status == "FAILED" && value.customerId == ${CUSTOMER} && value.amount > 100.00`
const OTTLA = 'dist/bundle/main.cjs'
const FIGURES = ['time', 'CPU', 'peak memory']

const ABOUT = `Compares 'ottla consume --filter' with a Python consumer that uses Confluent's AvroDeserializer, and with one that
calls fastavro directly. All search the same topic of Avro payments, in alternating runs, and must find the same
records. Figures are medians of whole processes.`

const FLAGS = {
  records: number('the number of records', 1_000_000),
  rounds: number('the number of rounds', 5),
  factor: number('Ottla also searches a topic of N times the size, to compare its memory; 0 for none', 10),
  waits: toggle('instead, measure how long another client waits during filters, exports and imports'),
  profile: text('DIR', "write CPU profiles of 'ottla consume'"),
}

interface Cluster {
  readonly port: number
  readonly registry: string
}

export async function filterBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('filter', ABOUT, FLAGS, args)
  const { records: count, rounds, factor } = values
  assert.ok(
    [count - 1, rounds - 1, factor].every(number => Number.isInteger(number) && number >= 0),
    usage,
  )
  await systemPackages([{ packages: ['time'], present: () => succeeds('time', ['true']) }])
  const python = await pythonPackages('serializers', { 'confluent-kafka[avro,json,protobuf]': versions.confluentKafka })
  const folder = temporaryFolder()
  const [port, address] = [await freePort(), `127.0.0.1:${await freePort()}`]
  const consoleAddress = `127.0.0.1:${await freePort()}`
  const overrides = {
    'registry.listener': address,
    'log.retention.ms': '-1',
    ...(values.waits && { 'console.listener': consoleAddress }),
  }
  const node = await spawnBroker({ port, data: join(folder, 'data'), overrides: withoutSyncs(overrides) })
  const [brokers, registry] = [`127.0.0.1:${port}`, `http://${address}`]
  const { batches: payments, matches } = paymentBatches(count, await createTopic({ port, registry }, 'payments'))
  const profile = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`]
  const ottla = (topic: string) => [
    ...[process.execPath, ...profile, OTTLA, 'consume', topic, '--bootstrap-server', brokers],
    ...['--registry', registry, '--filter', FILTER, '--json'],
  ]
  const peer = (decoder: string) => [
    python,
    'test/bench/filter/consumer.py',
    decoder,
    ...[brokers, registry, 'payments', `${PARTITIONS}`, `${CUSTOMER}`],
  ]
  await fill(port, 'payments', payments)
  if (values.waits) {
    for (const topic of ['copies', 'large', 'bystander']) await createTopic({ port, registry }, topic)
    const command = (...words: string[]) => [process.execPath, OTTLA, ...words, '-b', brokers, '--registry', registry]
    const busy = { pid: node.program.pid, brokers, consoleUrl: `http://${consoleAddress}`, ottla: command }
    const table = await measureWaits(busy, FILTER, rounds)
    publish(null, table, `${describeRounds(rounds)} with ${count.toLocaleString('en')} records`)
    return void (await node.end())
  }
  const rows = await compare(count, rounds, matches, {
    Ottla: ottla('payments'),
    'Python, Confluent': peer('confluent'),
    'Python, fastavro': peer('fastavro'),
  })
  if (factor > 0) {
    await createTopic({ port, registry }, 'more-payments')
    for (let copy = 0; copy < factor; copy++) await fill(port, 'more-payments', payments)
    rows.push(...(await compare(factor * count, rounds, factor * matches, { Ottla: ottla('more-payments') })))
  }
  const header = ['Records found', 'Program', 'Time', 'CPU', 'Peak memory', "Time / Ottla's"]
  publish(null, formatCells(header, rows), describeRounds(rounds))
  await node.end()
}

/** Returns the id of its schema. */
async function createTopic({ port, registry }: Cluster, topic: string): Promise<number> {
  const flags = ['--partitions', `${PARTITIONS}`, '--bootstrap-server', `127.0.0.1:${port}`]
  await runOrThrow(process.execPath, [OTTLA, 'topics', 'create', topic, ...flags])
  const url = `${registry}/subjects/${topic}-value/versions`
  return (await eventually(() => registryJson<{ id: number }>(url, { schema: PAYMENT_SCHEMA }), 60_000, 20)).id
}

async function fill(port: number, name: string, all: readonly Uint8Array[]): Promise<void> {
  const peer = await connectTo(`127.0.0.1:${port}`)
  for (const some of batches(all, PARTITIONS)) await produceToEach(peer, name, some)
  peer.close()
}

async function compare(count: number, rounds: number, matches: number, commands: Record<string, string[]>) {
  const folder = temporaryFolder()
  const figures = new Figures()
  let first: string[] | undefined
  for (let round = 0; round < rounds; round++) {
    for (const [name, command] of Object.entries(commands)) {
      const { stdout, seconds, cpuSeconds, peakMib } = await timeCommand(command, folder)
      figures.add('time', name, seconds)
      figures.add('CPU', name, cpuSeconds)
      figures.add('peak memory', name, peakMib)
      const records = (stdout.match(/.+/g) ?? []).map(line => JSON.parse(line))
      const found = records.map(({ partition, offset, value }) => `${partition} ${offset} ${value.orderId}`).sort()
      first ??= found
      assert.equal(found.length, matches, `the number of records that ${name} found`)
      assert.deepEqual(found, first, `${name} found other records`)
    }
  }
  const work = `${matches.toLocaleString('en')} of ${count.toLocaleString('en')}`
  return Object.keys(commands).map(name => {
    const [seconds = 0, cpu = 0, mib = 0] = FIGURES.map(figure => figures.median(figure, name))
    const ratio = seconds / figures.median('time', 'Ottla')
    const cells = [`${seconds.toFixed(2)} s`, `${cpu.toFixed(2)} s`, `${mib.toFixed(0)} MiB`, ratio.toFixed(1)]
    return [work, name, ...cells]
  })
}
