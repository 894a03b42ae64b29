import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setAsideName } from '#storage/set-aside/entry.js'
import { check, part, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { forbidRepairs } from '../../harness/false-alarms.js'
import { toggle } from '../../harness/flags.js'
import { freePort } from '../../harness/ports.js'
import { describeEnd } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { installPrograms } from '../mixed/programs.js'
import { ToolServer } from '../tool-server.js'
import { assertContent, commit, connect, PARTITIONS, prepare, type Written, write } from './content.js'
import { singleKafka } from './single-kafka.js'

const OVERRIDES = { 'offsets.topic.num.partitions': '5', 'log.index.interval.bytes': '4096' }
/** Messages of the tool about damaged files. */
const COMPLAINTS = /isvalid: false|Exception|mismatch|corrupt|Found timestamp|Non-consecutive|Could not/i

const empty = (): Written[] => Array.from({ length: PARTITIONS }, () => new Map())

export const suite = defineSuite({
  about: "Kafka's tools read files of Ottla, Ottla opens files of Kafka, and Kafka reads them again.",
  flags: { short: toggle('the directory changes hands only after clean stops, not after kills') },
  install: installPrograms,
  async run(parent, { flags }) {
    forbidRepairs(parent)
    await part(parent, '', ourFiles)
    await part(parent, '', context => kafkasFiles(context, 'SIGTERM'))
    if (!flags.short) await part(parent, '', context => kafkasFiles(context, 'SIGKILL'))
  },
})

/** Kafka's dump-log tool reads all files of Ottla. */
async function ourFiles(context: SuiteContext): Promise<void> {
  const written = empty()
  const data = temporaryFolder(context, 'disk')
  const broker = await spawnBroker({ port: await freePort(), data, overrides: OVERRIDES })
  context.defer(() => broker.end())
  const peer = await connect(broker.port)
  await prepare(peer)
  await write(peer, 'ours', written)
  await commit(peer, 17)
  await check(context, 'what we wrote is there', () => assertContent(peer, written, 17))
  peer.close()
  await broker.end()

  const tools = new ToolServer()
  context.defer(() => tools.end())
  const dump = async (files: readonly string[], pattern: RegExp, ...options: string[]) => {
    const list = files.filter(file => pattern.test(file)).join(',')
    const finished = await tools.run('dump-log', [...options, '--files', list], { timeoutMs: 300_000 })
    assert.ok(finished.code === 0, describeEnd(finished))
    const output = finished.stdout + finished.stderr
    const complaints = output.split('\n').filter(line => COMPLAINTS.test(line) && !line.includes('payload:'))
    assert.deepEqual(complaints.slice(0, 10), [])
    return output
  }
  const files = filesIn(data)
  const plain = files.filter(file => !/__cluster_metadata|__consumer_offsets/.test(file))
  await check(context, "Kafka's tool reads every record of our logs", async () => {
    const logs = await dump(plain, /\.log$/, '--deep-iteration', '--print-data-log')
    const expected = written.reduce((sum, partition) => sum + partition.size, 0)
    assert.equal(logs.match(/^\| offset: /gm)?.length, expected)
  })
  await check(context, "Kafka's tool finds our indexes sane", async () => {
    await dump(plain, /\.(time)?index$/, '--index-sanity-check', '--verify-index-only')
  })
  await check(context, "Kafka's tool reads our producer snapshots", async () => {
    await dump(plain, /\.snapshot$/)
  })
  await check(context, "Kafka's tool reads our committed offsets", async () => {
    assert.match(await dump(files, /__consumer_offsets.*\.log$/, '--offsets-decoder'), /disk-group/)
  })
  await check(context, "Kafka's tool reads our metadata log", async () => {
    const decoded = await dump(files, /__cluster_metadata.*\.(log|checkpoint)$/, '--cluster-metadata-decoder')
    for (const type of ['REGISTER_BROKER', 'TOPIC', 'PARTITION', 'CONFIG', 'FEATURE_LEVEL']) {
      assert.ok(decoded.includes(`${type}_RECORD`), `no ${type}_RECORD`)
    }
  })
}

/**
 * Ottla opens a directory of Kafka after a controlled shutdown or a kill, and writes to it. Then Kafka opens it again.
 */
async function kafkasFiles(context: SuiteContext, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const how = signal === 'SIGTERM' ? 'a clean stop' : 'kill -9'
  const written = empty()
  const kafka = await singleKafka(context)
  const { port } = kafka
  kafka.configure(OVERRIDES)
  await kafka.start()
  let peer = await connect(port)
  await prepare(peer)
  await write(peer, 'kafka', written)
  await commit(peer, 5)
  await check(context, `what Kafka wrote is there (${how})`, () => assertContent(peer, written, 5))
  peer.close()
  await (signal === 'SIGTERM' ? kafka.stop() : kafka.kill())

  // Ottla gets no properties file, so it has to learn the node's identity from the directory.
  const broker = await spawnBroker({ port, data: kafka.data, overrides: OVERRIDES })
  context.defer(() => broker.end())
  peer = await connect(port)
  await check(context, `Ottla serves what Kafka wrote, after ${how}`, () => assertContent(peer, written, 5))
  await write(peer, 'ottla', written)
  await commit(peer, 9)
  peer.close()
  await broker.end(signal)

  const aside = join(kafka.data, setAsideName)
  cpSync(join('test/releases/set-aside', setAsideName), aside, { recursive: true })
  const contentAside = () => filesIn(aside).map(file => `${file} ${readFileSync(file, 'hex')}`)
  const before = contentAside()
  await kafka.start()
  peer = await connect(port)
  await check(context, `Kafka serves what both wrote, after ${how} of Ottla`, () => assertContent(peer, written, 9))
  await write(peer, 'kafka again', written)
  await check(context, `Kafka goes on writing, after ${how} of Ottla`, () => assertContent(peer, written, 9))
  await check(context, `Kafka leaves records alone that are set aside, after ${how}`, () => {
    assert.deepEqual(contentAside(), before)
  })
  peer.close()
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => join(entry.parentPath, entry.name))
    .sort()
}
