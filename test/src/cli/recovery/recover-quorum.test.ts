import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { type RecoverOptions, recoverQuorum } from '#src/cli/recovery/recover-quorum.js'
import type { ClusterNode } from '#src/index.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor, numbered } from '../admin/run.js'

async function recover(node: ClusterNode, options: Partial<RecoverOptions> = {}) {
  const file = `${node.directory}.properties`
  writeFileSync(file, '')
  const controller = node.bootstrapControllers
  const override = {
    'node.id': String(node.nodeId),
    'log.dirs': node.directory,
    'process.roles': 'controller',
    listeners: `CONTROLLER://${controller}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': controller,
  }
  const output = new PassThrough()
  const stdio = { stdin: new PassThrough(), stdout: output, stderr: output }
  const status = await recoverQuorum(file, { override, ...options }, stdio)
  return `${output.read(output.readableLength)}status ${status}`
}

test('a survivor becomes the only voter, with the metadata of a broker that knows more', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, hasStaticVoters: true })
  const broker = await kafka.addNode()
  const [survivor, second, third] = kafka.nodes as [ClusterNode, ClusterNode, ClusterNode]
  const { ok } = commandsFor(broker)
  assert.match(
    await recover(survivor),
    /Last record: epoch \d+, end offset \d+.*\nVoters: 1, 2, 3 \(static\).*status 0/s,
  )
  assert.match(await recover(survivor, { lost: '2,3', yes: true }), /node 1 is running.*status 1/s)
  await survivor.stop()
  await ok('topics create late -p 3 -r 3 -c min.insync.replicas=1')
  await ok('produce late', { input: numbered(30) })
  assert.match(await recover(survivor, { lost: '2,3,4', yes: true }), /answer: node 2 .*node 3 .*node 4 .*status 1/s)
  assert.match(await recover(survivor, { lost: '2,3', dryRun: true, ignoreReachable: true }), /Dry run.*status 0/s)
  for (const node of [second, third, broker]) node.kill()
  await Promise.all([second, third, broker].map(node => node.stop()))

  const folder = join(survivor.directory, '__cluster_metadata-0')
  const files = readdirSync(folder)
  assert.match(await recover(survivor, { lost: '2', yes: true }), /the quorum is not lost.*status 1/s)
  assert.match(await recover(survivor, { lost: '2,9', yes: true }), /has no node 9.*status 1/s)
  assert.match(await recover(survivor, { lost: '2,3' }), /0 topics.*add --yes.*status 2/s)
  const options = { lost: '2,3', from: broker.directory }
  assert.match(await recover(survivor, { ...options, dryRun: true }), /1 topic\n.*Dry run.*status 0/s)
  assert.deepEqual(readdirSync(folder), files)
  const copy = /previous metadata is in (.*)\.\n/.exec(await recover(survivor, { ...options, yes: true }))![1]!
  assert.deepEqual(readdirSync(copy), [...files, 'set-aside.json'])
  assert.equal(await recover(survivor, { ...options, yes: true }), 'Node 1 is the only voter already.\nstatus 0')
  assert.match(await recover(survivor, { follow: true, yes: true }), /only voter of its quorum.*status 1/s)

  await survivor.start()
  await broker.start()
  assert.equal((await ok('consume late')).length, numbered(30).length)
  for (const node of [second, third]) {
    node.replaceDisk()
    await node.start()
    await ok(`cluster add-voter ${node.nodeId} --yes`)
  }
  await eventually(async () => assert.match(await ok('cluster describe'), /all healthy/), 60_000)
  await broker.stop()
  assert.equal((await commandsFor(second).ok('consume late')).length, numbered(30).length)
})
