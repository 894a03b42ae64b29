/** Runs the commands of docs/operate/erase.md, and searches all files for the erased bytes. */
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { copyFileSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { framed } from '#src/serde/framing.js'
import { findSection } from '../../../support/markdown.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { watchProcess } from '../../../support/system/watched-process.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { testFolder } from './folder.js'
import { commandsFor } from './run.js'

const guide = readFileSync('docs/operate/erase.md', 'utf8')
const { path: root } = testFolder()
const [ERASED, KEPT] = ['erased@example.org', 'kept@example.org']
const SCHEMA = { type: 'record', name: 'Customer', fields: [{ name: 'email', type: 'string' }] } as const
/** Shortens the waits that the guide names. */
const options = {
  'log.cleaner.backoff.ms': 100,
  'log.segment.delete.delay.ms': 100,
  'log.retention.check.interval.ms': 200,
  'log.initial.task.delay.ms': 0,
  'log.flush.offset.checkpoint.interval.ms': 2000,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
}

/** The files below a folder that contain a text. */
function findFiles(folder: string, text: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true }).flatMap(entry => {
    const path = join(entry.parentPath, entry.name)
    try {
      return entry.isFile() && readFileSync(path).includes(text) ? [path] : []
    } catch (error) {
      // A renamed file may still have the text, so the search must not pass.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [`${path} (just removed)`]
      throw error
    }
  })
}

test('the guide erases a key from all logs, journals, set-aside records, backups and mirrors', async t => {
  const main = await startClusterFor(t, {
    brokers: 2,
    dataDirectory: join(root, 'main'),
    options,
    schemas: { 'customers-key': '"long"', 'customers-value': SCHEMA },
    topics: { customers: { partitions: 3, replicationFactor: 2, config: { 'cleanup.policy': 'compact' } } },
  })
  const standby = await startBrokerFor(t, { dataDirectory: join(root, 'standby'), options })
  const variables = { MAIN: main.bootstrapServers, STANDBY: standby.bootstrapServers, BACKUPS: join(root, 'backups') }
  const env = { OTTLA_REGISTRY: main.registryUrl!, OTTLA_BOOTSTRAP_SERVER: variables.MAIN }
  const { ok } = commandsFor(null, env)
  const follow = async (anchor: string, more = {}) => {
    const outputs: string[] = []
    const values: Record<string, string> = { ...variables, ...env, ...more }
    for (const line of /```sh\n(.*?)\n```/s.exec(findSection(guide, anchor))![1]!.split('\n')) {
      const command = line.replace(/^ottla /, '').replace(/"\$(\w+)"/g, (_, name) => values[name]!)
      outputs.push(await ok(command.replace('lag.ms=1h', 'lag.ms=1s')))
    }
    return outputs
  }

  const mirror = ['dist/bundle/main.cjs', 'mirror', variables.MAIN, '-b', variables.STANDBY]
  await watchProcess(t, spawn(process.execPath, mirror)).printed(/following/)
  const rows = [`50={"email":"${ERASED}"}`, `51={"email":"${KEPT}"}`]
  await ok(`produce customers --key-separator = --partition 1 -b ${variables.MAIN}`, { input: rows.join('\n') })
  assert(findFiles('main', ERASED).some(path => basename(path) === 'journal'))
  // The mirror stages the records that follow a commit marker. This key is in another partition too.
  const producer = await startProducer(() => main.bootstrapServers.split(','), 'application', 2)
  // Avro writes a number or a length as twice its value.
  producer.recordKey = Buffer.from(framed(1, Buffer.of(2 * 50)))
  const value = String(framed(2, Buffer.from(`${String.fromCharCode(2 * ERASED.length)}${ERASED}`)))
  await eventually(async () => {
    for (let count = 0; count < 3; count++) {
      await producer.send('customers', 2, [value])
      await producer.end(true)
    }
    assert(findFiles('standby', ERASED).some(path => path.includes('__ottla_mirror')))
  })
  await eventually(async () => assert(findFiles('standby', ERASED).some(path => path.includes('customers-1'))))

  const segments = findFiles('main', ERASED).filter(path => /customers-1.0+\.log$/.test(path))
  assert.equal(segments.length, 2)
  const logDirectory = dirname(dirname(segments[0]!))
  const entry = join(logDirectory, '__cluster_metadata-1.set-aside-stray', 'customers-1.1700000000000')
  mkdirSync(entry, { recursive: true })
  copyFileSync(segments[0]!, join(entry, basename(segments[0]!)))
  await ok(`backup ${variables.BACKUPS} -b ${variables.MAIN}`)
  assert.notDeepEqual(findFiles('backups', ERASED), [])

  const [, written, table] = await follow('delete-the-key')
  assert.equal(written, 'Wrote 2 tombstones to customers.\n')
  assert.equal(table, `51={"email":"${KEPT}"}\n`)
  await eventually(
    async () => assert.deepEqual(await follow('wait-for-compaction'), ['null\nnull\n', 'null\nnull\n']),
    60_000,
  )
  await follow('delete-records-that-were-set-aside', { LOG_DIR: logDirectory })
  await follow('replace-the-backups')

  assert.deepEqual(findFiles('backups', ERASED), [])
  await eventually(async () => assert.deepEqual(findFiles('.', ERASED), []), 60_000)
  for (const folder of ['main', 'standby', 'backups']) assert.notDeepEqual(findFiles(folder, KEPT), [], folder)
  await ok(`backup verify ${variables.BACKUPS} --against ${variables.MAIN}`)
})

test('the guide notices if its copy of a topic lacks the records of other customers', async t => {
  const broker = await startBrokerFor(t, { topics: { events: {}, 'events-new': {} } })
  const { ok } = commandsFor(broker)
  const block = /```sh\n(.*?)\n```/s.exec(findSection(guide, 'if-the-topic-is-not-compacted'))![1]!
  const script = `ottla() { "$NODE" dist/bundle/main.cjs "$@"; }\n${block}`
  const env = { PATH: process.env.PATH, NODE: process.execPath, MAIN: broker.bootstrapServers }
  const copy = async () => (await promisify(execFile)('sh', ['-c', script], { env })).stdout.match(/^ *\d+$/gm)!
  await ok('produce events --key-separator =', { input: '50=erased\n51=kept\n{"id":52}=dropped' })
  const [all, erased, copied] = (await copy()).map(Number)
  assert.deepEqual({ all, erased, copied }, { all: 3, erased: 1, copied: 1 })
})
