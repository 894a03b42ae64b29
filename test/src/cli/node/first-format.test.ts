import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { clusterIdOfVoters, formatNewNode } from '#src/cli/node/first-format.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import { ClusterMembership } from '#src/cli/node/membership.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const files = [1, 2, 3].map(node => `config/broker-${node}.properties`)

function configOf(file: string, override: Readonly<Record<string, string>> = {}) {
  const loaded = loadConfig(file, { override })
  assert.ok(loaded.ok, loaded.ok ? '' : loaded.lines.join('\n'))
  return loaded
}

test('the cluster id depends on the voters, not on their order', () => {
  const voters = configOf(files[0]!).config.node.quorumVoters
  const id = clusterIdOfVoters(voters)
  assert.match(id, /^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
  assert.equal(clusterIdOfVoters([...voters].reverse()), id)
  assert.notEqual(clusterIdOfVoters(voters.slice(1)), id)
  const bytes = Buffer.from(id, 'base64url')
  assert.deepEqual([bytes.length, bytes[6]! >> 4, bytes[8]! >> 6], [16, 4, 2], 'a uuid of version 4')
})

test('a new node is formatted once and keeps its cluster id', context => {
  const data = scratchFolder(context)
  const { config } = configOf(files[1]!, { 'log.dirs': `${data}/one,${data}/two` })
  const first = formatNewNode(config, 'eS0PFeKVQqyUm5wZqnI2Ug')
  assert.equal(first.clusterIdThere, null)
  assert.equal(first.lines.length, 3)
  for (const name of ['one', 'two']) {
    const properties = readMetaProperties(nodeDisk(), join(data, name))
    assert.deepEqual([properties?.clusterId, properties?.nodeId], ['eS0PFeKVQqyUm5wZqnI2Ug', 2])
  }
  const second = formatNewNode(config, '5L6g3nShT-eMCtK--X86sw')
  assert.deepEqual(second, { lines: [], clusterIdThere: 'eS0PFeKVQqyUm5wZqnI2Ug' })
})

test('a controller without controller.quorum.voters is not formatted automatically', context => {
  const data = scratchFolder(context)
  const override = {
    'log.dirs': data,
    'controller.quorum.voters': '',
    'controller.quorum.bootstrap.servers': 'localhost:9193',
  }
  const { config } = configOf(files[0]!, override)
  assert.throws(() => formatNewNode(config, 'eS0PFeKVQqyUm5wZqnI2Ug'), /KAFKA_CONTROLLER_QUORUM_VOTERS.*--standalone/)
})

test('the three files of config make one cluster on one machine', () => {
  const loaded = files.map(file => configOf(file))
  assert.deepEqual(
    loaded.flatMap(({ warnings }) => warnings),
    [],
  )
  const configs = loaded.map(({ config }) => config)
  assert.deepEqual(
    configs.map(({ node }) => node.nodeId),
    [1, 2, 3],
  )
  const ports = configs.flatMap(({ node }) => node.listeners.map(({ port }) => port))
  assert.equal(new Set(ports).size, 6)
  const ids = new Set(configs.map(({ node }) => clusterIdOfVoters(node.quorumVoters)))
  assert.equal(ids.size, 1)
  for (const { node } of configs) {
    const voter = node.quorumVoters.find(({ nodeId }) => nodeId === node.nodeId)
    assert.equal(voter?.port, node.controllerListeners[0]?.port)
    assert.equal(node.advertisedListeners[0]?.port, node.brokerListeners[0]?.port)
  }
  assert.equal(new Set(configs.flatMap(({ node }) => node.logDirs)).size, 3)
})

test('the next start completes a first formatting that a crash has interrupted at any operation', () => {
  const { config } = configOf(files[1]!, { 'log.dirs': '/one,/two', 'metadata.log.dir': '/meta' })
  const start = (disk: SimDisk): ClusterMembership => {
    const membership = new ClusterMembership(config, {}, disk, keepingLogger())
    membership.format(undefined)
    return membership
  }
  const whole = new SimDisk()
  start(whole)
  const clusterId = clusterIdOfVoters(config.node.quorumVoters)
  for (let operation = 1; operation <= whole.ioCount; operation++) {
    const disk = new SimDisk()
    disk.failAt(operation, 'crash')
    assert.throws(() => start(disk))
    const next = start(disk.crashed(operation))
    for (const path of ['/one', '/two', '/meta']) {
      assert.equal(readMetaProperties(next.disk, path)?.clusterId, clusterId, `${path} after operation ${operation}`)
    }
  }
})
