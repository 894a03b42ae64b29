import assert from 'node:assert/strict'
import { test } from 'node:test'
import { partitionRisks, quorumRisks, type StopPartition } from '#src/kafka-client/admin/stop-risks.js'

test('the risk of stopping a replica of a partition', () => {
  const cases: [Partial<StopPartition>, stopping: number[], strict: string, accepting: string][] = [
    [{}, [1], '', ''],
    [{}, [1, 2], 'too-many-nodes', 'too-many-nodes'],
    [{ isr: [1, 2] }, [1], 'under-min-isr', 'under-min-isr'],
    [{ isr: [1, 2] }, [3], '', ''],
    [{ isr: [1], minIsr: 1 }, [1], 'offline', 'offline'],
    [{ isr: [1], leader: null }, [1], '', ''],
    [{ isr: [1, 2], minIsr: 1 }, [1], '', ''],
    [{ isr: [1, 2], minIsr: 1, catchingUp: [3] }, [1], 'catching-up', 'catching-up'],
    // Node 9 is in the ISR, but does not respond.
    [{ replicas: [1, 2, 9], isr: [1, 2, 9] }, [1], 'under-min-isr', 'under-min-isr'],
    [{ replicas: [1], isr: [1] }, [1], 'no-spare-replica', ''],
    [{ replicas: [1, 2], isr: [1, 2] }, [1], 'no-spare-replica', ''],
    [{ replicas: [1, 2], isr: [1] }, [1], 'no-spare-replica', 'offline'],
    [{ replicas: [1, 2], isr: [1, 2] }, [1, 2], 'too-many-nodes', 'too-many-nodes'],
  ]
  for (const [given, stopping, ...expected] of cases) {
    const healthy = { topic: 't', partition: 0, leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3], minIsr: 2 }
    const partitions = [{ ...healthy, catchingUp: [], ...given }]
    const reasons = [false, true].map(acceptsDowntime =>
      partitionRisks(partitions, new Set([1, 2, 3]), { stopping, acceptsDowntime }).map(({ reason }) => reason),
    )
    assert.deepEqual(reasons.map(String), expected, JSON.stringify([given, stopping]))
  }
})

test('the risk of stopping a voter', () => {
  // Each letter is a node, from id 0: a voter that is caught up, one that is behind, or an observer.
  for (const [nodes, stopping, ...expected] of [
    ['vvv', [0], '', ''],
    ['vvb', [0], 'quorum', 'quorum'],
    ['vvb', [2], '', ''],
    ['vvbo', [0], 'quorum', 'quorum'],
    ['vvbo', [3], '', ''],
    ['vvvvv', [0, 1], '', ''],
    ['vvvv', [0, 1], 'too-many-nodes', 'too-many-nodes'],
    ['vv', [0], 'no-spare-voter', ''],
    ['vb', [0], 'no-spare-voter', 'quorum'],
  ] as const) {
    const members = [...nodes].map((kind, node) => {
      const state = { isVoter: kind !== 'o', isCaughtUp: kind !== 'b', isRunning: true, end: 0 }
      return { node, directoryId: null, endpoints: [], ...state }
    })
    const quorum = { leader: 0, epoch: 1, isStatic: true, members }
    const reasons = [false, true].map(acceptsDowntime =>
      quorumRisks(quorum, { stopping, acceptsDowntime }).map(({ reason }) => reason),
    )
    assert.deepEqual(reasons.map(String), expected, `${nodes} without ${stopping}`)
  }
})
