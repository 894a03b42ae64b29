import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import type { BrokerOptions } from '#src/testing/option-texts.js'
import { startBroker } from '#src/testing/start-broker.js'
import { type StartClusterOptions, startCluster } from '#src/testing/start-cluster.js'
import { askAddress } from '../../support/cluster-client.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

test('a directory without directory.id, as from Kafka before 3.7, gets one', async context => {
  const dataDirectory = scratchFolder(context)
  const path = join(dataDirectory, 'meta.properties')
  const first = await startBroker({ dataDirectory })
  await first.close()
  const withId = readFileSync(path, 'utf8')
  writeFileSync(path, withId.replace(/directory\.id=.*\n/, ''))
  const second = await startBroker({ dataDirectory })
  await second.close()
  assert.equal(second.clusterId, first.clusterId)
  assert.match(readFileSync(path, 'utf8'), /^directory\.id=[A-Za-z0-9_-]{22}$/m)
})

test('a reserved directory.id is reported at start, because the registration could never succeed', async context => {
  const dataDirectory = scratchFolder(context)
  const path = join(dataDirectory, 'meta.properties')
  await (await startBroker({ dataDirectory })).close()
  const reserved = 'AAAAAAAAAAAAAAAAAAAAAQ'
  writeFileSync(path, readFileSync(path, 'utf8').replace(/(?<=directory\.id=).*/, reserved))
  await assert.rejects(startBroker({ dataDirectory }), new RegExp(`directory\\.id ${reserved} is reserved`))
})

test('a broker whose meta.properties was lost does not create a new cluster', async context => {
  const dataDirectory = scratchFolder(context)
  await (await startBroker({ dataDirectory })).close()
  rmSync(join(dataDirectory, 'meta.properties'))
  await assert.rejects(startBroker({ dataDirectory }), /contains logs .* but no meta\.properties/)
  assert.ok(!readdirSync(dataDirectory).includes('meta.properties'))
})

test('only kept data uses the journal', async context => {
  const topics = { orders: { config: { 'flush.messages': '1' } } }
  for (const dataDirectory of [undefined, scratchFolder(context)]) {
    const logger = keepingLogger()
    const kafka = await startBroker({ topics, logger, ...(dataDirectory === undefined ? {} : { dataDirectory }) })
    context.after(() => kafka.close())
    await kafka.produce('orders', { value: 'ink' })
    const [, directory] = /data in ([^;]+);/.exec(logger.lines.map(({ message }) => message).join('\n'))!
    assert.equal(readdirSync(directory!).includes('journal'), dataDirectory !== undefined)
    await kafka.close()
  }
})

test('options may be numbers, booleans and lists', async () => {
  const options = {
    'num.partitions': 3,
    'auto.create.topics.enable': false,
    'log.cleanup.policy': ['compact', 'delete'],
  }
  const lines: string[] = []
  await using broker = await startBroker({ options })
  const { results } = await askAddress(broker.brokers[0]!, DescribeConfigs, {
    resources: [{ resourceType: 4, resourceName: '1', configurationKeys: Object.keys(options) }],
    includeSynonyms: false,
    includeDocumentation: false,
  })
  for (const { name, value } of results[0]!.configs) lines.push(`${name}=${value}`)
  assert.deepEqual(lines.sort(), [
    'auto.create.topics.enable=false',
    'log.cleanup.policy=compact,delete',
    'num.partitions=3',
  ])
})

test('an embedded broker takes a node.id and listeners of its own', async () => {
  const options = { 'node.id': 0, listeners: ['INSIDE://127.0.0.1:0', 'OUTSIDE://0.0.0.0:0'] }
  await using broker = await startBroker({ options })
  assert.deepEqual(
    broker.brokers.map(address => address.replace(/\d+$/, '')),
    ['127.0.0.1:', 'localhost:'],
  )
})

test('an option with a value of another type is refused by name', async () => {
  const options = { 'num.partitions': null } as unknown as BrokerOptions
  const refusal = { name: 'TypeError', message: /num\.partitions is null; allowed are strings, numbers, booleans/ }
  await assert.rejects(startBroker({ options }), refusal)
  await assert.rejects(startCluster({ brokers: 1, options }), refusal)
})

test('unknown options and arguments are printed as warnings of the process, with the closest name', async context => {
  const printed: string[] = []
  const listen = (warning: Error): void => void printed.push(warning.message)
  process.on('warning', listen)
  context.after(() => process.off('warning', listen))
  const unknown = { keepAlve: true, 'num.partitions': 3, options: { 'num.partition': 3 } }
  await (await startBroker(unknown)).close()
  await (await startCluster({ brokers: 1, option: {} } as StartClusterOptions)).close()
  assert.deepEqual(printed, [
    'startBroker: argument keepAlve is not known and is ignored; did you mean keepAlive?',
    "startBroker: argument num.partitions is not known and is ignored; did you mean options: { 'num.partitions': … }?",
    'options: config num.partition is not known and is ignored; did you mean num.partitions?',
    'startCluster: argument option is not known and is ignored; did you mean options?',
  ])
})

test('an unknown argument that seems to keep data is refused', async () => {
  for (const name of ['dataDir', 'datadirectory', 'data_directory', 'dataPath', 'data', 'logDirs', 'log.dirs', 'dir']) {
    const refusal = { name: 'TypeError', message: /no data would be kept; did you mean dataDirectory\?/ }
    await assert.rejects(startBroker({ [name]: '/nowhere' }), refusal, name)
    await assert.rejects(startCluster({ brokers: 1, [name]: '/nowhere' }), refusal, name)
  }
  await assert.rejects(startBroker({ ['tiered' as string]: true }), /did you mean tieredStorage/)
})

test('options that are shared with other code still start a broker', async () => {
  const shared = { port: 0, clientId: 'shop', database: 'shop', logLevel: 'warn', dataDir: undefined }
  await (await startBroker(shared)).close()
})

test('a broker logs to the console, without lines of the level debug', async () => {
  const lines: unknown[][] = []
  const add = (...line: unknown[]): void => void lines.push(line)
  const logger = { info: add, warn: add, error: add, debug: () => assert.fail('debug'), log: () => assert.fail('log') }
  await (await startBroker({ logger })).close()
  assert.ok(lines.length > 0)
  for (const [message] of lines) assert.match(String(message), /^ottla: /)
})

test('max.connections.per.ip.overrides takes host names and all forms of addresses', async () => {
  const overrides = 'localhost:2, 0:0:0:0:0:0:0:1:5'
  await using broker = await startBroker({ options: { 'max.connections.per.ip.overrides': overrides } })
  const sockets: Socket[] = []
  for (let i = 0; i < 3; i++) {
    const socket = connect(broker.port, '127.0.0.1')
    socket.on('error', () => {})
    sockets.push(socket)
    await once(socket, 'connect')
  }
  await once(sockets[2]!, 'close')
  assert.deepEqual(
    sockets.map(({ closed }) => closed),
    [false, false, true],
  )
  for (const socket of sockets) socket.destroy()
})

test('an unknown host name in max.connections.per.ip.overrides is reported at start', async () => {
  const options = { 'max.connections.per.ip.overrides': '127.0.0.1:5,nobody.invalid:3' }
  await assert.rejects(startBroker({ options }), /^StartError: max\.connections\.per\.ip\.overrides: nobody\.invalid: /)
})

test('no node of a closed cluster can start', async context => {
  const cluster = await startCluster({ brokers: 1, dataDirectory: scratchFolder(context) })
  await cluster.close()
  await assert.rejects(cluster.addNode(), /the cluster is closed/)
  const [node] = cluster.nodes
  await assert.rejects(node!.start(), /the cluster is closed/)
  assert.throws(() => node!.replaceDisk(), /the cluster is closed/)
  assert.ok(readdirSync(node!.directory).includes('__cluster_metadata-0'), 'it keeps its data')
})

test('a new cluster is refused in a directory with data but without cluster.json', async context => {
  const dataDirectory = scratchFolder(context)
  await (await startCluster({ brokers: 1, dataDirectory })).close()
  rmSync(join(dataDirectory, 'cluster.json'))
  await assert.rejects(
    startCluster({ brokers: 1, dataDirectory }),
    /^StartError: dataDirectory: .*node-1 contains data, but there is no cluster\.json/,
  )
})
