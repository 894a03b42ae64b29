import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { parseNodesFile } from '#src/cli/local-cluster/cluster-directory.js'
import { type NodesFlags, nodeOptionsOf, parseLayout } from '#src/cli/local-cluster/cluster-layout.js'
import { memoryVariables, prepareNodes } from '#src/cli/local-cluster/cluster-nodes.js'
import { buildConfig, loadConfig } from '#src/cli/node/load-config.js'
import { machineAddress } from '#src/cli/node/machine-address.js'
import { SnapshotWriter } from '#src/metadata/snapshot-file.js'
import { replicaKey } from '#src/metadata/voters.js'
import { memoryShares } from '#src/runtime/node/memory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { record } from '../../metadata/examples.js'

const MIB = 1048576

/** A data directory. `prepare` starts no process, and returns the options of the nodes. */
function directory(context: TestContext) {
  const data = scratchFolder(context, join(tmpdir(), 'ottla nodes é-'))
  const prepare = (count: number, flags: Partial<NodesFlags> = {}) => {
    const { nodes, lock } = prepareNodes({ nodes: String(count), data, override: {}, ...flags })
    lock.release()
    return nodes.map(({ args }) => {
      const loaded = loadConfig(args[0], { override: {} })
      assert.ok(loaded.ok)
      assert.deepEqual(loaded.warnings, [])
      return loaded.config
    })
  }
  return { data, prepare }
}

test('the first start decides the voters and the replication factor', context => {
  for (const [first, voters, replicas, minIsr] of [
    [1, 1, 1, 1],
    [2, 1, 2, 1],
    [4, 3, 3, 2],
  ] as const) {
    const { prepare } = directory(context)
    for (const config of [...prepare(first), ...prepare(5)]) {
      assert.equal(config.node.quorumVoters.length, voters)
      assert.equal(config.node.roles.controller, config.node.nodeId <= voters)
      assert.deepEqual(
        [config.get('default.replication.factor'), config.get('min.insync.replicas')],
        [replicas, minIsr],
      )
    }
  }
})

test('a new directory takes the given cluster id, and keeps it', context => {
  const { data, prepare } = directory(context)
  assert.throws(() => prepare(1, { clusterId: 'a b' }), /--cluster-id 'a b'/)
  prepare(1, { clusterId: 'restored' })
  assert.match(readFileSync(join(data, 'node-1', 'meta.properties'), 'utf8'), /cluster\.id=restored/)
  assert.throws(() => prepare(1, { clusterId: 'other' }), /belongs to the cluster restored/)
})

test('only nodes without replicas and votes may be left out', context => {
  const { data, prepare } = directory(context)
  prepare(5)
  const replica = join(data, 'node-5', 'orders-0')
  mkdirSync(replica)
  assert.throws(() => prepare(3), /would leave out .*node-5, which has replicas such as orders-0. Start with --nodes 5/)
  renameSync(replica, `${replica}.${'0'.repeat(32)}-delete`)
  assert.equal(prepare(3).length, 3)
  assert.throws(() => prepare(2), /need at least 3 nodes/)
  assert.equal(prepare(5).length, 5)
})

test('removed nodes may be left out, whatever their folders have', context => {
  const { data, prepare } = directory(context)
  prepare(4)
  let endOffset = 0
  const store = (voterIds: number[]) => {
    const voters = voterIds.map(id => ({ key: replicaKey(id), endpoints: [], minKRaftVersion: 0, maxKRaftVersion: 1 }))
    const content = { id: { endOffset: ++endOffset, epoch: 1 }, lastContainedLogTimestamp: 0, kraftVersion: 1, voters }
    const writer = new SnapshotWriter(nodeDisk(), join(data, 'node-2', '__cluster_metadata-0'), content, () => 0)
    writer.append(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 33 }))
    writer.finishNow()
  }
  mkdirSync(join(data, 'node-3', 'orders-0'))
  rmSync(join(data, 'node-4'), { recursive: true })
  store([1, 2, 3])
  assert.throws(() => prepare(2), /Start with --nodes 4, and run: ottla cluster remove 3$/)
  store([1, 2])
  assert.doesNotThrow(() => prepare(2, { port: '7000' }))
  for (const config of [...prepare(2), ...prepare(2)]) {
    assert.deepEqual([config.node.roles.controller, config.get('default.replication.factor')], [true, 2])
  }
  assert.throws(() => prepare(1), /ottla cluster remove 2$/)
})

test('a machine keeps its voters and its position', context => {
  const { prepare } = directory(context)
  prepare(1, { machines: 'a,b,c,d', host: 'd' })
  for (const flags of [{}, { machines: 'b,a,c,d', host: 'd' }, { machines: 'a,b,c,e,d', host: 'd' }]) {
    assert.throws(() => prepare(1, flags), /belongs to machine 4 of the cluster of a,b,c, not to/)
  }
  assert.equal(prepare(2, { machines: 'A, b, c, d, e', host: 'd' })[1]!.node.nodeId, 402)
})

test('missing, exchanged, foreign and busy directories are refused', context => {
  const { data, prepare } = directory(context)
  const { lock } = prepareNodes({ nodes: '2', data, override: {} })
  assert.throws(() => prepare(2), /another process is using/)
  lock.release()
  assert.throws(() => prepare(2, { data: join(data, 'node-1') }), /has the data of a node/)
  rmSync(join(data, 'node-1'), { recursive: true })
  assert.throws(() => prepare(2), /node-1 is missing/)
  renameSync(join(data, 'node-2'), join(data, 'node-1'))
  assert.throws(() => prepare(2), /belongs to node 2, not to 1/)
  writeFileSync(join(data, 'nodes.json'), '{')
  assert.throws(() => prepare(2), /nodes.json is damaged/)
  rmSync(join(data, 'nodes.json'))
  assert.throws(() => prepare(2), /nodes.json is missing/)
})

test('a first start that failed while formatting continues', context => {
  const { data, prepare } = directory(context)
  mkdirSync(join(data, 'node-2.properties'))
  assert.throws(() => prepare(3), /EISDIR/)
  rmSync(join(data, 'node-2.properties'), { recursive: true })
  assert.equal(prepare(3).length, 3)
})

test('invalid flags decide nothing, and overrides go into private files', context => {
  const { data, prepare } = directory(context)
  for (const [flags, message] of [
    [{ nodes: '0' }, /from 1 to 99/],
    [{ port: '65500' }, /--port '65500'.* because the controllers' ports begin 100 higher/],
    [{ host: '0.0.0.0', machines: 'a,b,c', data: 'data' }, /at which others reach/],
    [{ data: join(data, 'a,b') }, /without a comma/],
    [
      { http: '9091' },
      /9092 is needed twice: .*clients of node-1 \(the default --port 9092\).*metrics of node-2 \(--http 9091, plus 1 /,
    ],
    [{ http: ':9192' }, /controller of node-1 \(the default --port 9092, plus 100\).* Change --port or --http$/],
    [{ http: '65535' }, /metrics of node-2 .* would need port 65536, but the highest is 65535\. Lower --http$/],
    [{ console: '65530' }, /console of node-2 \(--console 65530, plus 10 .* would need port 65540/],
    [{ console: '44380', registry: '44390' }, /44390 is needed twice: .* Change --registry or --console$/],
    [{ port: '8090', registry: '8081' }, /8091 is needed twice: .* Change --port or --registry$/],
    [{ machines: 'a,b', host: 'a' }, /3 or more/],
    [{ machines: 'a,b,a', host: 'a' }, /twice/],
    [{ machines: 'a,b,localhost', host: 'a' }, /loopback/],
    [{ machines: 'a,b,c' }, /needs --host/],
    [{ machines: 'north,south,west', host: 'nort' }, /did you mean north/],
    [{ override: { 'log.dirs': data } }, /use --data/],
    [{ override: { 'num.partitions': 'many' } }, /--override.*num\.partitions/],
  ] as const) {
    assert.throws(() => prepare(2, flags), message)
  }
  assert.throws(() => prepareNodes({ nodes: '1', machines: 'a,b,c', host: 'a', override: {} }), /needs --data/)
  assert.equal(prepare(1, { override: { 'num.partitions': '7' } })[0]!.get('num.partitions'), 7)
  assert.equal(statSync(join(data, 'node-1.properties')).mode & 0o777, 0o600)
})

test('overrides stay in effect until they are changed or unset', context => {
  const { data, prepare } = directory(context)
  const valuesWith = (flags: Partial<NodesFlags>) => {
    const config = prepare(2, flags)[1]!
    return [config.get('log.retention.hours'), config.get('num.partitions')]
  }
  prepare(1, { override: { 'log.retention.hours': '-1', 'num.partitions': '7' } })
  assert.equal(statSync(join(data, 'kept-configs.json')).mode & 0o777, 0o600)
  assert.deepEqual(valuesWith({}), [-1, 7])
  assert.throws(() => valuesWith({ override: { 'num.partitions': 'many' } }))
  assert.deepEqual(valuesWith({}), [-1, 7])
  assert.deepEqual(valuesWith({ override: { 'num.partitions': '8' } }), [-1, 8])
  assert.deepEqual(valuesWith({ unset: ['num.partitions'] }), [-1, 1])
  assert.deepEqual(valuesWith({}), [-1, 1])
  writeFileSync(join(data, 'kept-configs.json'), '{')
  assert.throws(() => valuesWith({}), /kept-configs.json is damaged.*--unset-all/)
  assert.deepEqual(valuesWith({ unsetAll: true }), [168, 1])
})

test('the directory of an older version keeps the overrides of its properties files', context => {
  const { data, prepare } = directory(context)
  prepare(3, { host: '127.0.0.2', override: { 'log.retention.hours': '-1' } })
  rmSync(join(data, 'kept-configs.json'))
  const config = prepare(3, { port: '7000' })[2]!
  assert.deepEqual([config.get('log.retention.hours'), config.get('broker.rack')], [-1, 'localhost'])
  const { overrides } = JSON.parse(readFileSync(join(data, 'kept-configs.json'), 'utf8'))
  assert.deepEqual(Object.keys(overrides), ['log.retention.hours'])
})

test('after a rollback, the overrides of the older version replace the kept ones', context => {
  const { data, prepare } = directory(context)
  prepare(1, { override: { 'log.retention.hours': '1000' } })
  const path = join(data, 'node-1.properties')
  writeFileSync(path, readFileSync(path, 'utf8').replace(' and --unset', '').replace('hours=1000', 'hours=-1'))
  assert.equal(prepare(1)[0]!.get('log.retention.hours'), -1)
})

test('an override for an emergency does not outlast it unnoticed', context => {
  const { prepare } = directory(context)
  prepare(3, { override: { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' } })
  assert.throws(() => prepare(3), /--unset unclean.leader.election.enable --unset min.insync.replicas/)
  const config = prepare(3, { unset: ['unclean.leader.election.enable', 'min.insync.replicas'] })[0]!
  assert.equal(config.get('unclean.leader.election.enable'), false)
})

test('nodes share the memory', context => {
  const variables = memoryVariables(4, 1024 * MIB, '--no-warnings')
  assert.deepEqual(variables, { OTTLA_MEMORY_MIB: '256', NODE_OPTIONS: '--max-old-space-size=128 --no-warnings' })
  process.env.OTTLA_MEMORY_MIB = '256'
  context.after(() => delete process.env.OTTLA_MEMORY_MIB)
  assert.equal(memoryShares().flightBytesMax, 64 * MIB)
  assert.throws(() => directory(context).prepare(3), /each node needs 128 MiB/)
})

test('random flags give a message or valid options, and a damaged file throws nothing', context => {
  const random = new SeededRandom(testSeed())
  const { data, prepare } = directory(context)
  prepare(1)
  const file = readFileSync(join(data, 'nodes.json'), 'utf8')
  const pieces = ['a', '1', '99', '65433', '::1', '[', ']', ',', ' ', '-', '%', ':', '"', 'null']
  for (let round = 0; round < 500; round++) {
    const text = Array.from({ length: random.below(4) }, () => random.pick(pieces)).join('')
    const at = random.below(file.length)
    const parsed = parseNodesFile(file.slice(0, at) + text + file.slice(at + 1))
    assert.ok(parsed === null || (parsed.nodes >= 0 && parsed.replicas <= 3), `SEED=${random.seed}`)
    try {
      const layout = parseLayout({
        nodes: '3',
        override: {},
        [random.pick(['nodes', 'port', 'host', 'http', 'machines'])]: text,
      })
      const properties = new Map(Object.entries(nodeOptionsOf(layout, layout.nodes - 1)))
      assert.ok(buildConfig([{ properties, originOf: () => '' }], {}).ok)
    } catch (error) {
      assert.match((error as Error).message, /^(the port of )?--\w+/, `'${text}', SEED=${random.seed}`)
    }
  }
})

test('servers may share a port if their hosts differ, or if it is any free port', context => {
  const { prepare } = directory(context)
  assert.doesNotThrow(() => prepare(3, { console: '127.0.0.2:8080', registry: '8080' }))
  assert.doesNotThrow(() => prepare(3, { console: '0', registry: '0' }))
})

test('--host 0.0.0.0 opens only the client listeners, and advertises the address of this machine', () => {
  const options = nodeOptionsOf(parseLayout({ nodes: '3', host: '0.0.0.0', override: {} }), 0)
  assert.equal(options.listeners, 'CLIENT://0.0.0.0:9092,CONTROLLER://localhost:9192')
  assert.equal(options['advertised.listeners'], `CLIENT://${machineAddress(false)}:9092`)
})
