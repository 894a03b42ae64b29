import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type PartitionState, partitionFindings, withoutDead } from '#src/tools/doctor/partitions.js'

function withIsr(...isr: number[]): PartitionState {
  return { topic: 'orders', name: `orders-${isr[0]}`, leader: isr[0]!, replicas: [1, 2, 3], isr, minIsr: 2 }
}

function examine(partitions: PartitionState[], { down = [], demoted }: { down?: number[]; demoted?: number } = {}) {
  const findings = [...partitionFindings({ brokers: [], down, partitions }, demoted)]
  return { findings, ids: findings.map(({ id }) => id) }
}

test('a leader that has expelled its running followers is the suspect', () => {
  const { findings, ids } = examine([withIsr(1), withIsr(2, 1, 3)])
  assert.deepEqual(ids, ['leader-unreachable', 'under-min-isr'])
  assert.match(findings[0]!.fix, /inter-broker listener of node 1/)
  assert.doesNotMatch(findings[1]!.fix, /replace/)
})

test('a leader whose followers are down is no suspect', () => {
  assert.deepEqual(examine([withIsr(1)], { down: [2, 3] }).ids, ['under-min-isr'])
})

test('a leader whose follower also lags behind another leader is no suspect', () => {
  assert.deepEqual(examine([withIsr(1), withIsr(2, 1)]).ids, ['under-min-isr', 'under-replicated'])
})

test('replicas on a demoted broker are a consequence of its demotion', () => {
  const [finding] = examine([withIsr(1, 2)], { down: [3], demoted: 3 }).findings
  assert.deepEqual([finding!.id, finding!.dependsOn], ['under-replicated', ['replicas on 3']])
})

test('two running nodes that lag only behind each other are told to check their link', () => {
  assert.match(
    examine([withIsr(2, 1), withIsr(3, 1), withIsr(1, 2, 3)]).findings[0]!.fix,
    /nodes 2 and 3 reach each other/,
  )
})

test('a failover gets no advice to lose records', () => {
  const [finding] = examine(withoutDead([withIsr(1, 2, 3)], [1], true), { down: [1] }).findings
  assert.deepEqual([finding!.id, finding!.alternative], ['partitions-offline', undefined])
  assert.match(finding!.asConsequence!, /take over within seconds/)
})

test('a running node without the disk of an only replica is named, and the election is offered', () => {
  const [finding] = examine([{ ...withIsr(), leader: null, replicas: [4], away: [4] }]).findings
  assert.match(finding!.problem, /^The disk that node 4 had/)
  assert.deepEqual(finding!.alternative!.commands, ['ottla cluster elect-leaders --unclean --dry-run'])
})

test('partitions that still depend on a demoted broker are named', () => {
  const partitions = [withIsr(1, 2), { ...withIsr(3), replicas: [3] }, { ...withIsr(2, 3), replicas: [2, 3] }]
  assert.deepEqual(
    examine(partitions, { demoted: 3 })
      .findings.filter(({ id }) => id === 'broker-sick')
      .map(({ problem }) => problem),
    [
      'Clients may stall in 1 partition that node 3 still leads: orders-3.',
      'Clients may stall in 1 partition whose ISR cannot spare node 3: orders-2.',
    ],
  )
})
