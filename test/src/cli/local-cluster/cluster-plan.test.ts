import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ClusterEffect, type ClusterEvent, ClusterPlan } from '#src/cli/local-cluster/cluster-plan.js'

const nodes = ['a', 'b', 'c'].map(name => ({ name, startCommand: `start ${name}` }))

const adviceFor = (servers: string) => [`connect to ${servers}`]

/** The effects of events, as lines. */
function run(plan: ClusterPlan, ...events: readonly ClusterEvent[]): readonly string[] {
  return events.flatMap(event => plan.step(event)).map(shown)
}

function shown(effect: ClusterEffect): string {
  if (effect.type === 'say') return effect.line
  return effect.type === 'signal' ? `${effect.signal} to ${nodes[effect.node]!.name}` : `exit ${effect.status}`
}

const ready = (node: number): ClusterEvent => ({ type: 'ready', node, address: `localhost:${node}` })
const ended = (node: number, code: number | null, signal: string | null = null): ClusterEvent => {
  return { type: 'ended', node, code, signal }
}
const interrupt: ClusterEvent = { type: 'interrupt', signal: 'SIGINT' }

test('when all nodes are ready, their addresses are printed', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  assert.deepEqual(run(plan, ready(2), ready(0)), [])
  assert.deepEqual(run(plan, ready(1)), [
    'all 3 nodes are ready: bootstrap servers localhost:0,localhost:1,localhost:2',
    'connect to localhost:0,localhost:1,localhost:2',
  ])
})

test('nodes without an address for clients are ready without one', () => {
  const plan = new ClusterPlan(nodes.slice(0, 1), adviceFor)
  assert.deepEqual(run(plan, { type: 'ready', node: 0, address: null }), ['all 1 nodes are ready'])
})

test('a signal stops all nodes, and the exit status is 0 if theirs are', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  assert.deepEqual(run(plan, ready(0), interrupt), [
    'SIGINT: stopping 3 nodes',
    'SIGTERM to a',
    'SIGTERM to b',
    'SIGTERM to c',
  ])
  assert.equal(plan.isStopping, true)
  assert.deepEqual(run(plan, ended(1, 0), ready(2), ended(0, 0), ended(2, 0)), ['exit 0'])
})

test('a second signal and the timeout kill the nodes, and the exit status is 1', () => {
  for (const event of [interrupt, { type: 'overdue' } as const]) {
    const plan = new ClusterPlan(nodes, adviceFor)
    run(plan, interrupt, ended(1, 0))
    assert.deepEqual(run(plan, event).slice(1), ['SIGKILL to a', 'SIGKILL to c'])
    assert.deepEqual(run(plan, ended(0, null, 'SIGKILL'), ended(2, null, 'SIGKILL')), [
      'a was killed by SIGKILL',
      'c was killed by SIGKILL',
      'exit 1',
    ])
  }
})

test('nodes that stop slowly are named', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  run(plan, ready(0), ready(1), ready(2), interrupt, ended(1, 0))
  assert.deepEqual(run(plan, { type: 'late' }), ['waiting for a and c to stop; a second signal kills them'])
})

test('when a node dies, the others continue until they are stopped', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  assert.deepEqual(run(plan, ready(0), ready(1), ready(2), ended(1, null, 'SIGKILL')).slice(2), [
    'b was killed by SIGKILL; the other nodes continue. To restart it: start b',
  ])
  assert.deepEqual(run(plan, interrupt), ['SIGINT: stopping 2 nodes', 'SIGTERM to a', 'SIGTERM to c'])
  assert.deepEqual(run(plan, ended(0, 0), ended(2, 0)), ['exit 0'])
})

test('if a node cannot start, all nodes stop', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  assert.deepEqual(run(plan, ready(0), ended(2, 1)), [
    'c could not start (it exited with status 1): stopping the other nodes',
    'SIGTERM to a',
    'SIGTERM to b',
  ])
  assert.deepEqual(run(plan, ended(0, 0), ended(1, 0)), ['exit 1'])
})

test('if a node is killed during its start, the others continue', () => {
  const plan = new ClusterPlan(nodes, adviceFor)
  assert.deepEqual(run(plan, ended(2, null, 'SIGKILL')), [
    'c was killed by SIGKILL; the other nodes continue. To restart it: start c',
  ])
})

test('when the last node has ended, the command exits', () => {
  const plan = new ClusterPlan(nodes.slice(0, 1), adviceFor)
  assert.deepEqual(run(plan, ready(0), ended(0, 1)).slice(2), ['a exited with status 1; no node is running', 'exit 1'])
})
