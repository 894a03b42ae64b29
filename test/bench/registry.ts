import assert from 'node:assert/strict'
import { join } from 'node:path'
import { buildBatch } from '#protocol/records/build.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import { number, text } from '../harness/flags.js'
import { freePort } from '../harness/ports.js'
import { produceBatch } from '../support/clients/partition-requests.js'
import { connectTo } from '../support/cluster-client.js'
import { numberedSchema, registryJson } from '../support/registry/registry-request.js'
import { schemaRecord } from '../support/registry/schemas-topic.js'
import { answers, spawnBroker } from '../support/spawned-broker.js'
import { eventually } from '../support/wait.js'
import { withoutSyncs } from './brokers.js'
import { type Cells, formatCells, formatLine } from './cells.js'
import { readFlags } from './flags.js'
import { publish } from './page.js'
import { temporaryFolder } from './table.js'

const VERSIONS = 5
const REQUESTS = 2000
const PIPELINED = 500

const ABOUT = `Measures one node whose registry has many Avro schemas, ${VERSIONS} in each subject. Requests are sent one at a time.`

const FLAGS = {
  schemas: number('the number of schemas', 100_000),
  profile: text('DIR', 'write CPU profiles of the node'),
}

const subjectOf = (id: number) => `topic-${Math.ceil(id / VERSIONS)}-value`

export async function registryBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('registry', ABOUT, FLAGS, args)
  const count = values.schemas
  assert.ok(Number.isInteger(count) && count > 0, '--schemas must be a positive integer')
  const [port, address] = [await freePort(), `127.0.0.1:${await freePort()}`]
  const url = `http://${address}`
  const data = join(temporaryFolder(), 'data')
  const nodeFlags = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`]
  const rows: Cells[] = []
  const add = (...cells: Cells) => {
    console.log(formatLine(cells))
    rows.push(cells)
  }
  const measure = async (name: string, ...args: Parameters<typeof timeRequests>) =>
    add(name, await timeRequests(...args))
  const start = async (name: string) => {
    const startedAt = performance.now()
    // Poll the broker here, because `spawnBroker` polls too rarely to measure the start time precisely.
    const timeStart = async () => {
      while (!(await answers(port)));
      await eventually(() => registryJson(`${url}/config`), 120_000, 5)
      return performance.now() - startedAt
    }
    const overrides = withoutSyncs({ 'registry.listener': address })
    const [node, startMs] = await Promise.all([spawnBroker({ port, data, nodeFlags, overrides }), timeStart()])
    add(`start, ${name}`, `${startMs.toFixed(0)} ms, ${node.program.residentMib().toFixed(0)} MiB`)
    return node
  }
  const register = (subject: string, id: number) =>
    registryJson(`${url}/subjects/${subject}/versions`, { schema: numberedSchema(id) })
  const empty = await start('no schemas')
  await register(subjectOf(1), 1)
  await fill(port, count)
  await empty.end()
  const node = await start(`${count.toLocaleString('en')} schemas of ${numberedSchema(count).length} bytes`)
  const idOf = (index: number) => 1 + ((index * 7919) % count)
  await measure('schema by id', index => registryJson(`${url}/schemas/ids/${idOf(index)}`))
  await measure('latest version', index => registryJson(`${url}/subjects/${subjectOf(idOf(index))}/versions/latest`))
  await measure('register a known schema', index => register(subjectOf(idOf(index)), idOf(index)))
  await measure('register a new version', index => register(subjectOf(idOf(index)), count + 1 + index))
  await measure('list all subjects', () => registryJson(`${url}/subjects`), 100)
  add('memory after these requests', `${node.program.residentMib().toFixed(0)} MiB`)
  publish(null, formatCells(['Work', 'Result'], rows), 'One request at a time')
  await node.end()
}

/** Writes one batch for each schema, as registries do. */
async function fill(port: number, count: number): Promise<void> {
  const peer = await connectTo(`127.0.0.1:${port}`)
  const append = async (id: number) => {
    const record = encodeRecord(schemaRecord(subjectOf(id), id, numberedSchema(id), 1 + ((id - 1) % VERSIONS)))
    const records = buildBatch({ records: [{ ...record, timestamp: Date.now() }] })
    assert.equal((await produceBatch(peer, ['_schemas', 0], records, { version: 12, acks: 1 })).errorCode, 0)
  }
  for (let first = 2; first <= count; first += PIPELINED) {
    await Promise.all(
      Array.from({ length: Math.min(PIPELINED, count + 1 - first) }, (_, index) => append(first + index)),
    )
  }
  peer.close()
}

async function timeRequests(send: (index: number) => Promise<unknown>, requests = REQUESTS): Promise<string> {
  const times = new Float64Array(requests)
  for (let index = 0; index < requests; index++) {
    const startedAt = performance.now()
    await send(index)
    times[index] = performance.now() - startedAt
  }
  times.sort()
  const [median, p99] = [0.5, 0.99].map(share => times[Math.floor(share * requests)]!.toFixed(2))
  return `median ${median} ms, p99 ${p99} ms`
}
