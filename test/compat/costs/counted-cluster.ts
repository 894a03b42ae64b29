import { join } from 'node:path'
import { sum } from '#src/base/lists.js'
import type { SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { batchOf, produce } from '../slow/topics.js'
import { type CountedBroker, type Counts, startCountedBroker } from './counted-broker.js'

const IDS = [1, 2, 3]

/** Starts three nodes that replicate the topic `single`. Returns its leader, which counts for all of them. */
export async function startCountedCluster(context: SuiteContext, folder: string): Promise<CountedBroker> {
  const firstPort = await freePort(2 * IDS.length)
  const portOf = (id: number) => firstPort + 2 * (id - 1)
  const starting = IDS.map(id => {
    const overrides = {
      'node.id': String(id),
      'controller.quorum.voters': IDS.map(voter => `${voter}@127.0.0.1:${portOf(voter) + 1}`).join(','),
      listeners: `PLAINTEXT://127.0.0.1:${portOf(id)},CONTROLLER://127.0.0.1:${portOf(id) + 1}`,
    }
    return startCountedBroker(context, folder, join(folder, `node-${id}`), { overrides, clusterPort: portOf(id) })
  })
  const nodes = await Promise.all(starting)
  const leader = nodes[0]!
  await createTopicAt(`127.0.0.1:${firstPort}`, placedTopic('single', [IDS]))
  await eventually(() => produce(leader.producer, 'single', [0], batchOf(1, 1)))
  return { ...leader, count: requests => countAll(nodes, requests) }
}

async function countAll(nodes: readonly CountedBroker[], requests: () => Promise<void>): Promise<Counts> {
  // Each node takes its first reading before the requests start.
  const running = Promise.resolve().then(requests)
  const all = await Promise.all(nodes.map(node => node.count(() => running)))
  const calls = new Map<string, number>()
  for (const [name, count] of all.flatMap(one => [...one.calls])) calls.set(name, (calls.get(name) ?? 0) + count)
  const total = (cost: Exclude<keyof Counts, 'calls'>) => sum(all.map(one => one[cost]))
  return { calls, handOvers: total('handOvers'), kernelBytes: total('kernelBytes'), memoryBytes: total('memoryBytes') }
}
