import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { succeeds, systemPackages } from '../compat/cache.js'
import { number } from '../harness/flags.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { SeededRandom } from '../support/random.js'
import { registryJson } from '../support/registry/registry-request.js'
import { spawnBroker } from '../support/spawned-broker.js'
import { eventually } from '../support/wait.js'
import { withoutSyncs } from './brokers.js'
import { formatCells } from './cells.js'
import { timeCommand } from './commands.js'
import { readFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { Figures, temporaryFolder } from './table.js'
import { median } from './works.js'

const PARTITIONS = 6
const START_MS = Date.UTC(2025, 0, 1)
const ORDER_SCHEMA = JSON.stringify({
  type: 'record',
  name: 'shop.Order',
  fields: Object.entries({
    id: 'long',
    customer: 'string',
    amount: 'double',
    currency: 'string',
    status: { type: 'enum', name: 'Status', symbols: ['PENDING', 'PAID', 'SHIPPED'] },
    quantity: 'int',
    createdAt: { type: 'long', logicalType: 'timestamp-millis' },
    note: ['null', 'string'],
  }).map(([name, type]) => ({ name, type })),
})

const ABOUT = `Compares the CPU time of 'ottla produce' and 'ottla consume' with that of kcat, which parses nothing. kcat writes
the lines of the same file, or prints the undecoded values of the same topic. The records are orders of about 164
bytes as JSON. Figures are medians of alternating runs of whole processes.`

const FLAGS = {
  records: number('the number of records', 500_000),
  rounds: number('the number of rounds', 5),
}

export async function commandsBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('commands', ABOUT, FLAGS, args)
  const { records: count, rounds } = values
  assert.ok(
    [count, rounds].every(number => Number.isInteger(number) && number > 0),
    usage,
  )
  await systemPackages([
    { packages: ['time'], present: () => succeeds('time', ['true']) },
    { packages: ['kcat'], present: () => succeeds('kcat', ['-V']) },
  ])
  const folder = temporaryFolder()
  const [jsonl, csv, output] = [join(folder, 'orders.jsonl'), join(folder, 'orders.csv'), join(folder, 'output')]
  writeOrders(count, jsonl, csv)

  const [port, listener] = [await freePort(), `127.0.0.1:${await freePort()}`]
  const overrides = withoutSyncs({ 'registry.listener': listener })
  const node = await spawnBroker({ port, data: join(folder, 'data'), overrides })
  const [brokers, registry] = [`127.0.0.1:${port}`, `http://${listener}`]
  const ottla = (...words: string[]) => [process.execPath, 'dist/bundle/main.cjs', ...words, '-b', brokers]
  const kcat = (...words: string[]) => ['kcat', '-b', brokers, '-q', ...words]
  const run = ([program, ...words]: string[]) => runOrThrow(program!, words)
  const intoFile = (command: string[]) => ['sh', '-c', 'exec "$@" > "$0"', output, ...command]
  await eventually(() => registryJson(`${registry}/subjects/avro-value/versions`, { schema: ORDER_SCHEMA }), 60_000, 20)

  // Without these options, kcat pauses whenever its queue is full, and waits at the end of each partition.
  const eager = ['-X', 'fetch.wait.max.ms=1', '-X', 'queued.min.messages=10000000']
  const jobs = {
    '`produce` of Avro': {
      Ottla: ottla('produce', 'avro', '--file', jsonl, '--registry', registry),
      kcat: kcat('-P', '-t', 'plain', '-l', jsonl),
    },
    '`produce` of CSV': {
      Ottla: ottla('produce', 'plain', '--file', csv),
      kcat: kcat('-P', '-t', 'plain', '-l', csv),
    },
    '`produce` of JSON lines with a key': {
      Ottla: ottla('produce', 'plain', '--file', jsonl, '--key-column', 'customer'),
      kcat: kcat('-P', '-t', 'plain', '-l', jsonl),
    },
    '`consume` of Avro': {
      kcat: intoFile(kcat('-C', '-t', 'avro', '-e', ...eager)),
      Ottla: intoFile(ottla('consume', 'avro', '--registry', registry)),
    },
  }
  const figures = new Figures()
  for (let round = 0; round < rounds; round++) {
    for (const topic of ['avro', 'plain']) await run(ottla('topics', 'create', topic, '--partitions', `${PARTITIONS}`))
    for (const [job, commands] of Object.entries(jobs)) {
      for (const [name, command] of Object.entries(commands)) {
        figures.add(job, name, (await timeCommand(command, folder)).cpuSeconds)
      }
    }
    assert.equal(readFileSync(output, 'utf8').match(/^\{"id":/gm)?.length, count, 'the number of decoded records')
    for (const topic of ['avro', 'plain']) await run(ottla('topics', 'delete', topic, '--yes'))
  }

  const rows = Object.keys(jobs).map(job => {
    const [ours, theirs] = [figures.of(job).get('Ottla')!, figures.of(job).get('kcat')!]
    const ratio = median(ours.map((seconds, round) => seconds / theirs[round]!))
    return [job, `${median(ours).toFixed(2)} s`, `${median(theirs).toFixed(2)} s`, ratio.toFixed(1)]
  })
  const method = `${describeRounds(rounds)} with ${count.toLocaleString('en')} records`
  publish('commands', formatCells(['Job', "Ottla's CPU", "kcat's CPU", 'Ottla / kcat'], rows), method)
  await node.end()
}

function writeOrders(count: number, jsonl: string, csv: string): void {
  const random = new SeededRandom(1)
  const orders = Array.from({ length: count }, (_, index) => ({
    id: 1_000_000 + index,
    customer: `customer-${random.below(100_000)}`,
    amount: random.below(100_000) / 100,
    currency: random.pick(['EUR', 'USD', 'CHF']),
    status: random.pick(['PENDING', 'PAID', 'SHIPPED']),
    quantity: 1 + random.below(20),
    createdAt: START_MS + 250 * index,
    note: random.pick([null, 'leave it at the back door', 'a gift for Jürgen', 'call before the delivery']),
  }))
  writeFileSync(jsonl, orders.map(order => `${JSON.stringify(order)}\n`).join(''))
  writeFileSync(csv, [Object.keys(orders[0]!), ...orders.map(Object.values)].map(row => `${row}\n`).join(''))
}
