import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { PassThrough } from 'node:stream'
import { type TestContext, test } from 'node:test'
import { Metadata } from '#protocol/messages/metadata.js'
import { restore as restoreHere } from '#src/cli/restore/restore.js'
import { openStore } from '#src/object-store/open-store.js'
import { freePort } from '../../../harness/ports.js'
import { run } from '../../../harness/process.js'
import { askAddress } from '../../../support/cluster-client.js'
import { watchProcess } from '../../../support/system/watched-process.js'
import { committedOffset, readCommitted } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { data, group, saveBackup } from '../../tools/backup/restore/saved.js'
import { testFolder } from '../admin/folder.js'

const MAIN = 'dist/bundle/main.js'
const SETTLE_MS = 120_000
const PARTITIONS = [0, 1, 2]
const folder = testFolder()
const source = join(folder.path, 'backup')
const { id } = await saveBackup(
  await openStore(source),
  {
    t: {
      replicationFactor: 3,
      // Two of the logs end in a gap, which a follower must cross to get in sync.
      partitions: PARTITIONS.map(p => ({ batches: [data(7, [`v${p}`], { leaderEpoch: 2 })], endOffset: 8 + 2 * p })),
    },
  },
  { groups: [group('g', 'classic', [['t', 1, 8]])] },
)

async function ottla(args: readonly string[], env: Record<string, string> = {}) {
  const { code, stdout, stderr } = await run(process.execPath, [MAIN, ...args], { env, timeoutMs: SETTLE_MS })
  return { code, text: stdout + stderr }
}

/** Resolves with the id of the new cluster. */
async function restore(args: readonly string[], env?: Record<string, string>): Promise<string> {
  const { code, text } = await ottla(['restore', source, '--keep-old-records', ...args], env)
  assert.equal(code, 0, text)
  return /New cluster (\S+)/.exec(text)![1]!
}

function start(context: TestContext, args: readonly string[]) {
  const child = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  return watchProcess(context, child, args[0] === 'cluster' ? 'SIGTERM' : 'SIGKILL')
}

/** Waits until each replica is in sync and serves the records. */
async function expectRestored(ports: readonly number[]): Promise<void> {
  const addresses = ports.map(port => `localhost:${port}`)
  await eventually(async () => {
    for (const address of addresses) {
      const { topics } = await askAddress(
        address,
        Metadata,
        { topics: [{ name: 't' }], allowAutoTopicCreation: false },
        12,
      )
      const inSync = topics[0]!.partitions.map(({ isrNodes }) => isrNodes.length)
      assert.deepEqual(inSync, Array(PARTITIONS.length).fill(ports.length))
      for (const p of PARTITIONS) assert.deepEqual(await readCommitted(() => addresses, 't', p, address, 7), [`v${p}`])
    }
  }, SETTLE_MS)
  assert.equal(await committedOffset(() => addresses, 'g', 't', 1), 8)
}

/** The properties files of three nodes with two disks each. */
async function threeNodes(name: string, quorum: 'static' | 'dynamic') {
  const port = await freePort(6)
  const controllers = [1, 2, 3].map(node => `${quorum === 'static' ? `${node}@` : ''}localhost:${port + 2 + node}`)
  const files = [1, 2, 3].map(node => {
    const home = join(folder.path, name, `node-${node}`)
    const lines = [
      `node.id=${node}`,
      'process.roles=broker,controller',
      `listeners=PLAINTEXT://localhost:${port + node - 1},CONTROLLER://localhost:${port + 2 + node}`,
      'controller.listener.names=CONTROLLER',
      `controller.quorum.${quorum === 'static' ? 'voters' : 'bootstrap.servers'}=${controllers}`,
      `controller.quorum.auto.join.enable=${quorum === 'dynamic'}`,
      `log.dirs=${home}/a,${home}/b`.replaceAll('\\', '/'),
      'min.insync.replicas=2',
      'offsets.topic.num.partitions=2',
    ]
    return folder.file(`${name}/${node}.properties`, lines.join('\n'))
  })
  return { files, ports: [port, port + 1, port + 2] }
}

test('a dry run tells all and writes nothing, and an unfinished restore neither starts nor stays', async context => {
  const data = join(folder.path, 'single')
  const dry = await ottla(['restore', source, '--data', data, '--dry-run', '--allow-expiry'])
  assert.match(dry.text, /1 topic, 3 partitions, 1 group.*replication factor is 1 instead of 3.*old records of t\./s)
  assert.match(dry.text, /retention.ms=604800000 \(7 days\).*--keep-old-records/)
  assert.deepEqual([dry.code, existsSync(data)], [0, false])
  const object = join(source, 'data', `${id}-1.batches`)
  renameSync(object, `${object}.away`)
  const failed = await ottla(['restore', source, '--data', data, '--allow-expiry'])
  await restore(['--data', `${data}-rest`, '--exclude', 't'])
  renameSync(`${object}.away`, object)
  assert.deepEqual([failed.code, failed.text.includes(`data/${id}-1.batches`)], [1, true], failed.text)
  assert.match(failed.text, /earlier backup with --backup, or add --exclude/)
  assert.match((await ottla(['restore', source, '--data', object])).text, /batches is not a directory/)
  const port = await freePort()
  const node = ['start', '--data', data, '--host', 'localhost', '--port', String(port)]
  assert.match((await ottla(node)).text, /holds a restore that has not finished/)
  await restore(['--data', data])
  const { output } = start(context, node)
  await expectRestored([port])
  assert.doesNotMatch(output(), /"level":(40|50|"warn"|"error")/)
  assert.match((await ottla(['restore', source, '--data', data])).text, /never overwrites data/)
})

test('a restore that has finished is a success, even if Ctrl-C came in its last moment', async () => {
  const stdout = new PassThrough().on('data', text => String(text).startsWith('Restored') && process.emit('SIGINT'))
  const flags = { data: join(folder.path, 'late'), override: {}, allowExpiry: true }
  assert.equal(await restoreHere(source, flags, { stdin: new PassThrough(), stdout, stderr: new PassThrough() }), 0)
})

test('a restore ignores the file with which a process without the native package locks a directory', async () => {
  const data = dirname(folder.file('locked/.lock.owner', ''))
  await restore(['--data', data])
})

test('the overrides of a restore are kept for the start of one node, and of several', async () => {
  const override = { 'log.retention.ms': '-1', 'ssl.key.password': 'secret' }
  for (const [name, nodes] of Object.entries({ 'kept-alone': {}, 'kept-cluster': { nodes: '2' } })) {
    const data = join(folder.path, name)
    const flags = { data, ...nodes, override, allowExpiry: true }
    const stdio = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() }
    assert.equal(await restoreHere(source, flags, stdio), 0)
    const { overrides } = JSON.parse(readFileSync(join(data, 'kept-configs.json'), 'utf8'))
    assert.equal(overrides['log.retention.ms'].value, '-1', name)
    assert.match(
      String(stdio.stdout.read(stdio.stdout.readableLength)),
      /To start: .* --override log.retention.ms=-1$/m,
    )
  }
})

test('`ottla cluster` starts the nodes that were restored for it, without recovery or copying', async context => {
  const data = join(folder.path, 'cluster')
  const flags = ['--nodes', '3', '--data', data, '--override', 'offsets.topic.num.partitions=2']
  await restore(flags)
  const port = await freePort(103)
  const { output } = start(context, ['cluster', ...flags, '--port', String(port), '--log-level', 'debug'])
  await expectRestored([port, port + 1, port + 2])
  assert.equal(output().match(/loaded the logs.*recovered\W+0\b.*wasClean\W+true/g)?.length, 3, output())
  // After a contested election, a voter sets its uncommitted metadata aside, in a folder whose name has 'stray'.
  assert.doesNotMatch(output(), /truncat.* t-\d|stray(?!\/__cluster_metadata-0)|unclean/i)
})

test('nodes that restore by themselves write the same logs, and one that was left out copies them', async context => {
  const { files, ports } = await threeNodes('static', 'static')
  const flags = ['--brokers', '1,2,3', '--label', 'drill']
  const clusterId = await restore(['--config', files[1]!, ...flags])
  assert.equal(await restore(['--config', files[2]!, ...flags]), clusterId)
  const logsOf = (node: number) => {
    const home = join(folder.path, 'static', `node-${node}`)
    const names = readdirSync(home, { recursive: true, encoding: 'utf8' }).filter(name =>
      /\.(log|checkpoint)$/.test(name),
    )
    return names.sort().map(name => [name, readFileSync(join(home, name))])
  }
  assert.deepEqual(logsOf(2), logsOf(3))
  for (const file of files) start(context, ['start', file, '--cluster-id', clusterId])
  await expectRestored(ports)
})

test('a restored node and empty voters which have elected each other all keep their metadata', async context => {
  const { files, ports } = await threeNodes('minority', 'static')
  const clusterId = await restore(['--config', files[0]!, '--brokers', '1,2,3', '--label', 'drill'])
  const empty = files.slice(1).map(file => start(context, ['start', file, '--cluster-id', clusterId]))
  const untilLogged = (line: RegExp) =>
    eventually(async () => {
      for (const { output } of empty) assert.match(output(), line)
    }, SETTLE_MS)
  await untilLogged(/ready in/)
  const restored = start(context, ['start', files[0]!])
  await eventually(async () => assert.match(restored.output(), /founded twice.*keeps its metadata/), SETTLE_MS)
  await untilLogged(/ignoring node 1/)
  await Promise.all([restored, ...empty].map(({ stop }) => stop()))
  for (const file of files.slice(1)) {
    const directories = /^log\.dirs=(.*)$/m.exec(readFileSync(file, 'utf8'))![1]!.split(',')
    for (const directory of directories) rmSync(directory, { recursive: true })
    await restore(['--config', file, '--brokers', '1,2,3', '--label', 'drill'])
  }
  for (const file of files) start(context, ['start', file])
  await expectRestored(ports)
})

test('one node founds a dynamic quorum, and the others join it with their data', async context => {
  const { files, ports } = await threeNodes('dynamic', 'dynamic')
  for (const [at, file] of files.entries()) {
    await restore([
      '--config',
      file,
      '--brokers',
      '1,2,3',
      '--label',
      'a',
      at ? '--no-initial-controllers' : '--standalone',
    ])
    start(context, ['start', file])
  }
  await expectRestored(ports)
})

test('machines and containers arrive at the same cluster', async () => {
  const machines = ['--nodes', '2', '--machines', 'a,b,c', '--label', 'x']
  const on = (host: string) => restore([...machines, '--host', host, '--data', join(folder.path, host)])
  const clusterId = await on('a')
  assert.equal(await on('c'), clusterId)
  assert.deepEqual(readdirSync(join(folder.path, 'c')).sort(), ['.lock', 'node-301', 'node-302', 'nodes.json'])
  const container = (node: number) =>
    restore(['--container', '--brokers', '1,2', '--label', 'x'], {
      KAFKA_NODE_ID: String(node),
      KAFKA_PROCESS_ROLES: node === 3 ? 'controller' : 'broker',
      KAFKA_LISTENERS: node === 3 ? 'CONTROLLER://localhost:9093' : 'PLAINTEXT://localhost:9092',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '3@localhost:9093',
      KAFKA_LOG_DIRS: join(folder.path, `container-${node}`),
    })
  assert.equal(await container(1), await container(3))
  assert.deepEqual(readdirSync(join(folder.path, 'container-3')).sort(), [
    '.lock',
    '__cluster_metadata-0',
    'meta.properties',
  ])
})

test('flags that cannot work are refused before anything is written', async () => {
  const data = join(folder.path, 'refused')
  const [config = ''] = (await threeNodes('refused-nodes', 'static')).files
  const cases: [RegExp, ...string[]][] = [
    [/add --data, --config or --container/],
    [/--at '42' is invalid/, '--data', data, '--at', '42'],
    [/--topics '' is invalid/, '--data', data, '--topics', ''],
    [/has 1 broker/, '--data', data, '--replication-factor', '2'],
    [/add --brokers/, '--config', config],
    [/add --label/, '--config', config, '--brokers', '1,2,3'],
    [/node 1 is a broker, but is missing/, '--config', config, '--brokers', '2,3', '--label', 'x'],
    [/add --label/, '--data', data, '--nodes', '1', '--machines', 'a,b,c', '--host', 'a'],
  ]
  for (const [message, ...flags] of cases) {
    const { code, text } = await ottla(['restore', source, ...flags])
    assert.match(text, message)
    assert.equal(code, 2, text)
  }
  assert.ok(!existsSync(data) && !existsSync(join(folder.path, 'refused-nodes', 'node-1')))
})
