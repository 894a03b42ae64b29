import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { inspectVolumes, tryToFormat } from '#src/cli/container/pod/founding.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { configOfPod, temporaryPod } from '../../../../support/pod-files.js'
import { writeInto } from '../../../../support/system/scratch-folder.js'

const RUNNING = 'eS0PFeKVQqyUm5wZqnI2Ug'

function newNode(context: TestContext, nodeId: number, replicas = 3) {
  const config = configOfPod(temporaryPod(context, { replicas }), nodeId)
  const disk = nodeDisk()
  const [first, second] = config.node.logDirs as [string, string]
  return {
    first,
    second,
    volumes: () => inspectVolumes(config, disk),
    ids: () => [first, second].map(path => readMetaProperties(disk, path)?.clusterId),
    /** `empty`: the pods that say so. `running`: the id that brokers tell. */
    attempt: async (empty: readonly number[], running?: string) => {
      const peers = {
        clusterId: async () => running ?? Promise.reject(new Error('refused')),
        saysItIsEmpty: async (id: number) => empty.includes(id),
      }
      return (await tryToFormat(config, replicas, peers, disk)).line
    },
  }
}

function addLog(directory: string): void {
  writeInto(directory, 'orders-0/00000000000000000000.log', '')
}

test('node 0 founds a cluster only when every other pod says that it is empty', async context => {
  const node = newNode(context, 0, 5)
  assert.match(await node.attempt([1, 2, 4]), /down or have data: 3$/)
  assert.equal(node.volumes(), 'empty')
  assert.match(await node.attempt([1, 2, 3, 4]), /^founding/)
  assert.equal(node.volumes(), 'formatted')
  assert.match(await newNode(context, 0, 1).attempt([]), /^founding/)
})

test('no other node founds a cluster, and each joins one that runs', async context => {
  assert.match(await newNode(context, 1).attempt([0, 1, 2]), /no broker responds/)
  for (const node of [0, 1, 3].map(id => newNode(context, id))) {
    assert.equal(await node.attempt([], RUNNING), `joining the cluster ${RUNNING}`)
    assert.deepEqual(node.ids(), [RUNNING, RUNNING])
  }
})

test('a founding that ended halfway is completed with the same id', async context => {
  const node = newNode(context, 0)
  await node.attempt([1, 2])
  const ids = node.ids()
  rmSync(node.first, { recursive: true })
  assert.match(await node.attempt([1, 2]), /^founding/)
  assert.deepEqual(node.ids(), ids)
})

test('a node that has lost only its metadata founds nothing, and joins only its own cluster', async context => {
  const node = newNode(context, 0)
  await node.attempt([], RUNNING)
  addLog(node.second)
  rmSync(node.first, { recursive: true })
  assert.match(await node.attempt([1, 2]), /no broker responds/)
  await assert.rejects(node.attempt([], 'another-cluster'), /Invalid cluster\.id/)
  assert.match(await node.attempt([], RUNNING), /^joining/)
})

test('logs of an unknown cluster are never formatted', context => {
  const node = newNode(context, 0)
  addLog(node.first)
  assert.throws(node.volumes, /contains logs \(orders-0\) but no meta\.properties/)
})
