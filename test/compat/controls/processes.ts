import assert from 'node:assert/strict'
import { PATIENT } from './kafkajs.js'
import { saved } from './pages.js'
import type { Checks, StartedNode, StartedNodes } from './started-node.js'

async function startThree(nodes: StartedNodes, seed: string): Promise<StartedNode[]> {
  const all = await Promise.all([1, 2, 3].map(id => nodes.add(id)))
  for (const node of all) node.configure(node.placeIn(all))
  const flags = ['--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qg', '--controls', '--seed', seed]
  return await Promise.all(all.map(node => nodes.start(node, flags)))
}

export const processChecks: Checks = {
  'three processes apply one seed, are cut and healed, and lose a node': async nodes => {
    const records = Array.from({ length: 3000 }, (_, index) => ({ key: `${index}`, value: 'x'.repeat(100) }))
    const safe = { replicationFactor: 3, config: { 'max.message.bytes': 10_000, 'min.insync.replicas': 2 } }
    const seed = { topics: { t: { ...safe, partitions: 3 }, u: safe }, records: { t: records } }
    const all = await startThree(nodes, saved(nodes, 'seed.json', JSON.stringify(seed)))
    const { control } = all[0]!
    for (const node of all) await node.control('partition', { sides: [[1], [2, 3]] })
    await assert.rejects(control('produce', { topic: 'u', records: ['cut'], timeout: 0 }), /424/)
    for (const node of all) await node.control('heal')
    await control('produce', { topic: 'u', records: ['healed'], ...PATIENT })
    await all[2]!.kill()
    const read = (await control('records', { topic: 't', ...PATIENT })) as typeof records
    assert.deepEqual(
      read.sort((a, b) => Number(a.key) - Number(b.key)),
      records,
    )
  },
}
