import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PodSettings } from '#src/cli/container/pod/settings.js'
import { removeLeavingNodes, type ShrinkSteps } from '#src/cli/container/pod/shrink.js'

const SETTINGS = { name: 'shop', domain: 'shop-headless.default.svc.cluster.local', replicas: 3 } as PodSettings

const pod = (brokerId: number) => ({ brokerId, host: `shop-${brokerId}.${SETTINGS.domain}` })
const unreachable = () => Promise.reject(new Error('connection refused'))

/** Returns the ids of each call of `ottla cluster remove`. */
async function removed(steps: Pick<ShrinkSteps, 'brokers'> & Partial<ShrinkSteps>): Promise<(readonly number[])[]> {
  const calls: (readonly number[])[] = []
  const remove = async (ids: readonly number[]) => {
    calls.push(ids)
    return 0
  }
  await removeLeavingNodes(SETTINGS, { isGone: async () => false, remove, say: () => {}, ...steps })
  return calls
}

test('the leaving pods are removed together, and brokers that are no pods of the chart stay', async () => {
  const brokers = async () => [...[0, 10, 1, 2, 3].map(pod), { brokerId: 100, host: 'kafka.example.com' }]
  assert.deepEqual(await removed({ brokers }), [[3, 10]])
  assert.deepEqual(await removed({ brokers: async () => [0, 1, 2].map(pod) }), [])
})

test('a refused removal fails the upgrade', async () => {
  const steps = { brokers: async () => [0, 1, 2, 3].map(pod), remove: async () => 1 }
  await assert.rejects(removed(steps), /cannot remove 3, so all pods stay/)
})

test('a cluster that does not respond may be upgraded, but may not lose a pod', async () => {
  assert.deepEqual(await removed({ brokers: unreachable, isGone: async host => host === pod(3).host }), [])
  await assert.rejects(removed({ brokers: unreachable }), /shop-3 would leave with its data.*connection refused/)
})

test('controllers stay, but pods that never joined may leave', async () => {
  const steps = (ids: readonly number[]) => ({
    brokers: async () => ids.map(pod),
    isGone: async () => false,
    remove: () => assert.fail('nothing may move'),
    say: () => {},
  })
  const single = { ...SETTINGS, replicas: 1 }
  await assert.rejects(removeLeavingNodes(single, steps([0, 1, 2, 3])), /cannot shrink to one node/)
  await removeLeavingNodes(single, steps([0]))
})
