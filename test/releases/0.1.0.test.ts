/**
 * A program written for release 0.1.0. It uses every function, argument and property of that release, and each still
 * has its meaning. Never change it to make it pass.
 */
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  type AddNodeOptions,
  type ClusterNode,
  type EmbeddedBroker,
  type EmbeddedCluster,
  type Logger,
  type StartBrokerOptions,
  type StartClusterOptions,
  startBroker,
  startCluster,
} from '#src/index.js'
import { freePort } from '../harness/ports.js'
import { answers } from '../support/spawned-broker.js'
import { scratchFolder } from '../support/system/scratch-folder.js'
import { checkContents, writeContents } from './contents.js'

test('release 0.1.0: startBroker', async context => {
  const lines: string[] = []
  const write = (_fields: object, message: string): void => void lines.push(message)
  const levels = { trace: write, debug: write, info: write, warn: write, error: write, fatal: write }
  const logger: Logger = { ...levels, child: () => logger }
  const dataDirectory = scratchFolder(context)
  const options: StartBrokerOptions = { port: 0, dataDirectory, options: { 'num.partitions': '2' }, logger }
  const broker: EmbeddedBroker = await startBroker(options)
  assert.equal(broker.bootstrapServers, `127.0.0.1:${broker.port}`)
  assert.equal(broker.clusterId.length, 22)
  assert.ok(broker.failed instanceof Promise)
  assert.ok(lines.length > 0)
  await writeContents(broker.bootstrapServers)
  await broker.close()
  await broker.close()
  await using again = await startBroker({ dataDirectory })
  assert.equal(again.clusterId, broker.clusterId)
  await checkContents(again.bootstrapServers)
})

test('release 0.1.0: startCluster', async context => {
  const options: StartClusterOptions = {
    brokers: 3,
    hasStaticVoters: true,
    dataDirectory: scratchFolder(context),
    options: { 'num.partitions': '2' },
    nodeOptions: nodeId => ({ 'broker.rack': `rack-${nodeId}` }),
  }
  await using cluster: EmbeddedCluster = await startCluster(options)
  assert.equal(cluster.bootstrapServers.split(',').length, 3)
  assert.equal(cluster.bootstrapControllers.split(',').length, 3)
  assert.equal(cluster.clusterId.length, 22)
  assert.ok(cluster.failed instanceof Promise)
  assert.ok([1, 2, 3].includes(cluster.activeControllerId))
  await writeContents(cluster.nodes[0]!.bootstrapServers)
  const added: AddNodeOptions = { roles: 'broker', options: { 'broker.rack': 'rack-4' } }
  const node: ClusterNode = await cluster.addNode(added)
  assert.deepEqual([node.nodeId, node.isRunning, node.bootstrapControllers], [4, true, ''])
  assert.ok(readdirSync(node.directory).includes('meta.properties'))
  await node.stop()
  assert.equal(node.isRunning, false)
  node.replaceDisk()
  await node.start()
  cluster.nodes[0]!.kill()
  await cluster.nodes[0]!.start()
  await checkContents(cluster.nodes[1]!.bootstrapServers)
})

const MAIN = 'dist/bundle/main.js'

function ottla(...args: string[]): string {
  return execFileSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' })
}

test('release 0.1.0: format', context => {
  const directory = scratchFolder(context)
  const clusterId = ottla('random-uuid').trim()
  assert.equal(clusterId.length, 22)
  const logDirs = ['--override', `log.dirs=${directory}`]
  const levels = ['--release-version', '4.1', '--feature', 'eligible.leader.replicas.version=0']
  ottla('format', 'config/server.properties', '--cluster-id', clusterId, ...logDirs, ...levels)
  ottla('format', 'config/server.properties', '--cluster-id', clusterId, ...logDirs, '--ignore-formatted')
  assert.match(readFileSync(join(directory, 'meta.properties'), 'utf8'), new RegExp(`cluster.id=${clusterId}`))
})

test('release 0.1.0: start and health', async context => {
  const port = await freePort()
  const place = ['--port', String(port), '--data', scratchFolder(context), '--cluster-id', 'AAAAAAAAAAAAAAAAAAAAAQ']
  const output = ['--log-level', 'info', '--log-format', 'json']
  const broker = spawn(process.execPath, [MAIN, 'start', '--override', 'num.partitions=2', ...place, ...output])
  context.after(() => broker.kill('SIGKILL'))
  const exited = once(broker, 'exit')
  while (!(await answers(port))) assert.equal(broker.exitCode, null)
  ottla('health', `127.0.0.1:${port}`)
  await writeContents(`127.0.0.1:${port}`)
  await checkContents(`127.0.0.1:${port}`)
  broker.kill('SIGTERM')
  assert.deepEqual(await exited, [0, null])
  assert.equal(spawnSync(process.execPath, [MAIN, 'health', `127.0.0.1:${port}`]).status, 1)
})
