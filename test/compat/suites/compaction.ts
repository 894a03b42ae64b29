/**
 * Each client reads each shape that the cleaner leaves. The shapes are written into the files of a stopped node, so
 * that no check waits for a cleaner. Each shape has two partitions: it ends the log in one, and a record follows it in
 * the other. When the clients have read all that, every partition gets one more record.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Produce } from '#protocol/messages/produce.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { type Kind, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { compactFully, SHAPES, write } from '../../storage/compaction/shapes.js'
import { batchOf, configOf, load } from '../../storage/support.js'
import { askAddress } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt, untilLed } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory, OVERRIDES, oracleScript } from '../broker.js'
import { buildGo, pythonWithClients } from '../check/tools.js'
import { confluentPython } from './confluent.js'
import { franzGoProgram } from './franz-go.js'
import { copyClient, kafkajsPackages } from './kafkajs.js'
import { platformaticPackages } from './platformatic.js'

const TOPIC = 'shapes'
const READ_MS_MAX = 120_000

const PARTITIONS = Object.entries(SHAPES).flatMap(([name, { fill, values }]) => [
  { name: `${name}, at the end of the log`, fill, values, isFollowed: false },
  { name: `${name}, before a record`, fill, values: [...values, 'next'], isFollowed: true },
])

/** With a limit of one byte, each response has a single batch. */
const MODES = [
  { isolation: 'read_uncommitted', partitionBytesMax: '1048576' },
  { isolation: 'read_committed', partitionBytesMax: '1' },
] as const

/** Returns the command of a consumer that reads a topic from its start, and prints the partition and value of records. */
type Reader = (address: string, topic: string, isolation: string, partitionBytesMax: string) => Promise<string[]>

async function script(name: string, node: string, folder: string): Promise<string[]> {
  copyClient(name, folder)
  return [node, join(folder, 'print-records.mjs')]
}

const PYTHON_READER = join(compatDirectory, 'clients', 'confluent', 'print_records.py')

/** Clients that have no suite of their own. They run with the suite of their language. */
const RELATED: Readonly<Record<string, readonly string[]>> = {
  confluent: ['aiokafka', 'kafka-python'],
  'franz-go': ['sarama', 'kafka-go'],
}

const READERS: Readonly<Record<string, Reader>> = {
  kafkajs: async (...args) => [...(await script('kafkajs', process.execPath, await kafkajsPackages())), ...args],
  platformatic: async (...args) => [
    ...(await script('platformatic', process.execPath, await platformaticPackages())),
    ...args,
  ],
  confluent: async (...args) => [await confluentPython(), PYTHON_READER, 'confluent', ...args],
  aiokafka: async (...args) => [await pythonWithClients(), PYTHON_READER, 'aiokafka', ...args],
  'kafka-python': async (...args) => [await pythonWithClients(), PYTHON_READER, 'kafka-python', ...args],
  sarama: async (...args) => [await buildGo(), 'print_records.go', 'sarama', ...args],
  'kafka-go': async (...args) => [await buildGo(), 'print_records.go', 'kafka-go', ...args],
  'franz-go': async (...args) => [await franzGoProgram(), 'print-records', ...args],
  kcat: async (address, topic, isolation, bytes) => [
    ...['kcat', '-C', '-u', '-q', '-b', address, '-t', topic, '-f', '%p %s\\n'],
    ...['-X', `isolation.level=${isolation}`, '-X', `max.partition.fetch.bytes=${bytes}`],
  ],
  'kafka-tools': async (address, topic, isolation, bytes) => [
    ...['bash', oracleScript, 'tool', 'console-consumer', '--bootstrap-server', address, '--topic', topic],
    ...['--from-beginning', '--isolation-level', isolation, '--formatter-property', 'print.partition=true'],
    ...['--command-property', `max.partition.fetch.bytes=${bytes}`],
  ],
}

export async function compactionChecks(context: SuiteContext, kind: Kind, clients: readonly string[]): Promise<void> {
  const nameOf = (client: string) => `${client} gets past all that compaction leaves`
  const all = clients.flatMap(client => [client, ...(RELATED[client] ?? [])])
  const chosen = all.filter(client => nameOf(client).includes(context.match))
  if (chosen.length === 0) return
  const address = await startWithShapes(context, kind)
  const untilRead = await Promise.all(chosen.map(client => startReading(context, address, client)))
  const checkAll = (when: string, ...added: string[]) =>
    Promise.all(chosen.map((client, at) => check(context, nameOf(client) + when, () => untilRead[at]!(...added))))
  await checkAll('')
  await writeToAll(address, 'last')
  await checkAll(', and gets a later record', 'last')
}

/** Starts a node that has a topic with all shapes. Returns its address. */
async function startWithShapes(context: SuiteContext, kind: Kind): Promise<string> {
  const [port, data] = [await freePort(2), temporaryFolder(context, 'compaction')]
  const options = [...OVERRIDES, 'log.cleaner.backoff.ms=3600000']
  const flags = options.flatMap(option => [kind === 'kafka' ? '--set' : '--override', option])
  const node = new TestNode({ port, data, flags, host: 'localhost', name: `${kind}-compaction` })
  if (kind === 'kafka') node.command = ['bash', oracleScript, 'run', '--port', String(port), '--dir', data]
  context.defer(() => node.end('SIGKILL'))
  await node.start()
  await createTopicAt(node.address, newTopic(TOPIC, PARTITIONS.length, 1, { 'cleanup.policy': 'compact' }))
  // A log exists for certain once it has taken a record.
  await writeToAll(node.address, 'replaced')
  await node.end('SIGTERM')

  const directory = openLogDirectory({ disk: nodeDisk(), path: kind === 'kafka' ? join(data, 'node-1', 'data') : data })
  load(directory, configOf({ cleanupPolicy: { compact: true, delete: false } }))
  for (const log of directory.logs()) {
    const { fill, isFollowed } = PARTITIONS[log.partition]!
    log.truncateTo(0)
    fill(log)
    directory.checkpointCleanerOffset(log, await compactFully(log))
    if (isFollowed) write(log, ['next=next'])
  }
  await directory.close(directory.lastBrokerEpoch, log => log.logEndOffset)

  await node.start()
  await untilLed(node.address, TOPIC)
  return node.address
}

/** Writes a record to each partition, and repeats that for those which are not ready. */
async function writeToAll(address: string, value: string): Promise<void> {
  const records = batchOf({ keys: [value], values: [value], timestamp: Date.now() })
  let left = PARTITIONS.map((_, index) => index)
  await eventually(async () => {
    const topicData = [{ name: TOPIC, partitionData: left.map(index => ({ index, records })) }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData }
    const { partitionResponses } = (await askAddress(address, Produce, request, 11)).responses[0]!
    left = partitionResponses.filter(({ errorCode }) => errorCode !== 0).map(({ index }) => index)
    assert.deepEqual(left, [])
  }, READ_MS_MAX)
}

/** Starts the consumers of a client. Returns a function that waits until they have read all shapes and `added`. */
async function startReading(context: SuiteContext, address: string, client: string) {
  const consumers: { program: Program; read: string[][]; isolation: string }[] = []
  for (const { isolation, partitionBytesMax } of MODES) {
    const read = PARTITIONS.map((): string[] => [])
    const onLine = (line: string): void => {
      const [, partition, value] = /^(?:Partition:)?(\d+)\s(\w+)$/.exec(line) ?? []
      if (value !== undefined) read[Number(partition)]!.push(value)
    }
    const command = await READERS[client]!(address, TOPIC, isolation, partitionBytesMax)
    const program = new Program(`${client}-${isolation}`, command, { onLine })
    context.defer(() => program.stop('SIGKILL'))
    consumers.push({ program, read, isolation })
  }

  return (...added: string[]) =>
    eventually(async () => {
      for (const { program } of consumers) program.assertRunning()
      const wrong = consumers.flatMap(({ read, isolation }) =>
        PARTITIONS.flatMap(({ name, values }, index) =>
          String(read[index]) === String([...values, ...added]) ? [] : `${isolation}: ${name}: [${read[index]}]`,
        ),
      )
      assert(wrong.length === 0, `the client has read:\n${wrong.join('\n')}`)
    }, READ_MS_MAX)
}
