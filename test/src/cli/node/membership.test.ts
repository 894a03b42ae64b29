/** How `ottla start` and the image find the id of their cluster, with real processes. */

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { judgeAnswers, prevailingId } from '#src/cli/node/cluster-id-check.js'
import { clusterIdOfVoters } from '#src/cli/node/first-format.js'
import type { NodeConfig } from '#src/config/broker-config.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { freePort } from '../../../harness/ports.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { watchProcess } from '../../../support/system/watched-process.js'
import { until } from '../../../support/wait.js'

const OWN_ID = 'eS0PFeKVQqyUm5wZqnI2Ug'
const OTHER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
const READY = /"event":"ready"/

type Options = Readonly<Record<string, string>>

function ottla(context: TestContext, args: readonly string[], env: Options = {}) {
  return watchProcess(context, spawn(process.execPath, [resolve('dist/bundle/main.cjs'), ...args], { env }))
}

/** A cluster whose nodes 1 to `voterCount` are voters. Further nodes are only brokers. */
async function clusterOf(context: TestContext, voterCount: number, voterRoles = 'broker,controller') {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  const ports = await Promise.all(Array.from({ length: voterCount }, freePort))
  const voters = ports.map((port, index) => ({ nodeId: index + 1, host: '127.0.0.1', port }))
  const processes: ReturnType<typeof ottla>[] = []
  context.after(async () => {
    await Promise.all(processes.map(one => one.stop()))
    rmSync(folder, { recursive: true, force: true })
  })
  const dataOf = (nodeId: number): string => join(folder, `node-${nodeId}`)
  const optionsOf = (nodeId: number, more: Options): [string, string][] => {
    const roles = nodeId <= voterCount ? voterRoles : 'broker'
    const listeners = { broker: 'PLAINTEXT://127.0.0.1:0', controller: `CONTROLLER://127.0.0.1:${ports[nodeId - 1]}` }
    return Object.entries({
      'process.roles': roles,
      'node.id': String(nodeId),
      'controller.quorum.voters': voters.map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`).join(','),
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      listeners: roles.replace(/\w+/g, role => listeners[role as 'broker']),
      'log.dirs': dataOf(nodeId),
      // The controller lets a node with a new disk register when the session of the old one has expired.
      'broker.session.timeout.ms': '2000',
      'broker.heartbeat.interval.ms': '200',
      'http.listener': '',
      ...more,
    })
  }
  const kept = (started: ReturnType<typeof ottla>) => processes[processes.push(started) - 1]!
  const run = (command: string, nodeId: number, flags: readonly string[] = [], more: Options = {}) => {
    const overrides = optionsOf(nodeId, more).flatMap(([name, value]) => ['--override', `${name}=${value}`])
    return kept(ottla(context, [command, ...flags, ...overrides]))
  }
  const runImage = (nodeId: number, env: Options = {}) => {
    const variables = optionsOf(nodeId, {}).map(([name, value]) => [
      `KAFKA_${name.toUpperCase().replaceAll('.', '_')}`,
      value,
    ])
    return kept(ottla(context, ['docker-start'], { ...Object.fromEntries(variables), ...env }))
  }
  const storedId = (nodeId: number) => readMetaProperties(nodeDisk(), dataOf(nodeId))?.clusterId ?? null
  return { run, runImage, dataOf, storedId, voters }
}

test('a voter with an empty disk joins the cluster, also if the other voters start later', async context => {
  const { run, dataOf, storedId } = await clusterOf(context, 3)
  const debug = ['--log-level', 'debug']
  const killed = run('start', 3, debug)
  await killed.printed(/no response to/)
  await killed.stop()
  assert.equal(storedId(3), null, 'no id is stored before the controllers have accepted it')
  const replaced = run('start', 3, debug)
  await replaced.printed(/no response to/)
  for (const nodeId of [1, 2]) run('start', nodeId, ['--cluster-id', OWN_ID])
  await replaced.printed(READY)
  assert.equal(storedId(3), OWN_ID)
  assert.ok(!readdirSync(dataOf(3)).some(name => name.includes('provisional')))
})

test('a new cluster without a given id gets the id that is derived from its voters', async context => {
  const { run, storedId, voters } = await clusterOf(context, 3)
  await Promise.all([1, 2].map(nodeId => run('start', nodeId).printed(READY)))
  assert.deepEqual([1, 2].map(storedId), [clusterIdOfVoters(voters), clusterIdOfVoters(voters)])
})

test('brokers beside a running controller', async context => {
  const { run, runImage, dataOf, storedId, voters } = await clusterOf(context, 1, 'controller')
  await run('start', 1, ['--cluster-id', OWN_ID]).printed(READY)
  const bothIds = new RegExp(
    `^ottla: this node has the cluster id ${OTHER_ID}, but .* belongs to cluster ${OWN_ID}\\.`,
    'm',
  )

  await context.test('the image joins without CLUSTER_ID', async () => {
    await runImage(2).printed(READY)
    assert.equal(storedId(2), OWN_ID)
  })

  await context.test(
    'a broker joins through bootstrap servers, and a crash before the rename loses nothing',
    async () => {
      const quorum = {
        'controller.quorum.voters': '',
        'controller.quorum.bootstrap.servers': `127.0.0.1:${voters[0]!.port}`,
      }
      const first = run('start', 3, [], quorum)
      await first.printed(READY)
      // Only a stored record confirms the id. A broker applies metadata from memory, so it may be ready before that.
      const segment = join(dataOf(3), '__cluster_metadata-0', '00000000000000000000.log')
      await until(
        async () => statSync(segment, { throwIfNoEntry: false })?.size ?? 0,
        size => size > 0,
      )
      await first.stop()
      renameSync(join(dataOf(3), 'meta.properties'), join(dataOf(3), 'meta.properties.provisional'))
      await run('start', 3, ['--cluster-id', OTHER_ID], quorum).printed(/ignoring the cluster id/)
      assert.equal(storedId(3), OWN_ID)
    },
  )

  await context.test('a wrong given id is refused and not stored, so that `ottla format` works', async () => {
    const wrong = runImage(4, { CLUSTER_ID: OTHER_ID })
    assert.equal(await wrong.ended, 1)
    assert.match(wrong.output(), bothIds)
    assert.equal(storedId(4), null)
    assert.equal(await run('format', 4, ['--cluster-id', OWN_ID]).ended, 0)
    await runImage(4).printed(READY)
    assert.ok(!existsSync(join(dataOf(4), 'meta.properties.provisional')))
  })

  await context.test(
    'format asks a node with peers for the cluster id, and --new-cluster-id gives way to theirs',
    async () => {
      const withoutId = run('format', 9)
      assert.equal(await withoutId.ended, 1)
      assert.match(withoutId.output(), /all nodes of a cluster need the same id, so add --cluster-id/)
      assert.equal(existsSync(dataOf(9)), false)
      await run('start', 9, ['--new-cluster-id', OTHER_ID]).printed(READY)
      assert.equal(storedId(9), OWN_ID)
    },
  )

  await context.test('a node whose stored id differs exits, and keeps its files', async () => {
    assert.equal(await run('format', 5, ['--cluster-id', OTHER_ID]).ended, 0)
    const stranger = run('start', 5)
    assert.equal(await stranger.ended, 1)
    assert.match(stranger.output(), bothIds)
    assert.equal(storedId(5), OTHER_ID)
  })

  await context.test('an empty one of several directories gets the id of the others', async () => {
    assert.equal(await run('format', 6, ['--cluster-id', OWN_ID]).ended, 0)
    const withoutMetadata = run('start', 6, [], { 'log.dirs': `${dataOf(7)},${dataOf(6)}` })
    assert.equal(await withoutMetadata.ended, 1)
    assert.ok(withoutMetadata.output().includes(`ottla format --ignore-formatted --cluster-id ${OWN_ID}`))
    await run('start', 6, [], { 'log.dirs': `${dataOf(6)},${dataOf(7)}` }).printed(READY)
    assert.equal(storedId(7), OWN_ID)
  })
})

test('a node that may not read the id of the cluster exits with that reason', async context => {
  const { run, storedId } = await clusterOf(context, 1)
  const seed = join(scratchFolder(context), 'seed.json')
  const acl = { user: 'ANONYMOUS', cluster: true, allow: ['cluster_action'] }
  nodeDisk().writeFile(seed, Buffer.from(JSON.stringify({ acls: [acl] })))
  const secured = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  await run('start', 1, ['--cluster-id', OWN_ID, '--seed', seed], secured).printed(READY)
  const broker = run('start', 2)
  assert.equal(await broker.ended, 1)
  assert.match(broker.output(), /belongs to another cluster .*ALTER.*Set --cluster-id/)
  assert.equal(storedId(2), null)
})

test('a formatted voter gives way only to a majority, and a new one also to half of the voters', () => {
  const verdictsOf = (voters: number, refusing: number) => {
    const quorumVoters = Array.from({ length: voters }, (_, nodeId) => ({ nodeId, host: 'h', port: 1 }))
    const node = { nodeId: 0, quorumVoters } as unknown as NodeConfig
    const refusals = Array.from({ length: refusing }, () => ({ address: '', clusterId: OTHER_ID }))
    return [false, true].map(isNew => judgeAnswers(node, { accepting: 0, refusals }, isNew))
  }
  assert.deepEqual(verdictsOf(2, 1), ['open', 'refused'])
  assert.deepEqual(verdictsOf(3, 1), ['open', 'open'])
  assert.deepEqual(verdictsOf(3, 2), ['refused', 'refused'])
})

test('a node takes no id from controllers that disagree', () => {
  const idOf = (...ids: (string | null)[]) => prevailingId(ids.map(clusterId => ({ address: '', clusterId })))
  assert.deepEqual([idOf('a', 'b'), idOf('a', 'b', 'b'), idOf(null, null, 'a'), idOf(null)], [null, 'b', 'a', null])
})

test('three voters are not formatted with three random ids', async context => {
  const { run } = await clusterOf(context, 3)
  const scram = ['--add-scram', 'SCRAM-SHA-512=[name=admin,password=secret]']
  assert.deepEqual(await Promise.all([1, 2, 3].map(id => run('format', id, scram).ended)), [1, 1, 1])
  assert.equal(await (await clusterOf(context, 1)).run('format', 1, scram).ended, 0)
})
