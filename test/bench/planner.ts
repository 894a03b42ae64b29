import assert from 'node:assert/strict'
import { sum } from '#src/base/lists.js'
import type { Goal } from '#src/planner/goal.js'
import { applied, computeLoads } from '#src/planner/outcome.js'
import { plan } from '#src/planner/plan.js'
import { number } from '../harness/flags.js'
import { racksOf, randomCluster, type Shape, spread } from '../src/planner/clusters.js'
import { SeededRandom } from '../support/random.js'
import { formatCells, formatLine } from './cells.js'
import { readFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { median } from './works.js'

const ABOUT = `Measures plans for random clusters whose partitions have from 1 MiB to 1 GiB. Times are medians.`

const FLAGS = {
  nodes: number('the number of nodes', 100),
  partitions: number('the number of partitions', 100_000),
  rounds: number('the number of rounds', 5),
}

const BALANCE: Goal = { evens: 'all', relieves: true }

export function plannerBench(args: readonly string[]): void {
  const { values, usage } = readFlags('planner', ABOUT, FLAGS, args)
  const { nodes, partitions, rounds } = values
  assert.ok(nodes >= 6 && partitions > 0 && rounds > 0, usage)
  const rows = casesOf(nodes, partitions).map(({ name, layout, goal }) => {
    let moves: ReturnType<typeof plan>['moves'] = []
    const times = Array.from({ length: rounds }, () => {
      const start = performance.now()
      moves = plan(layout, goal).moves
      return performance.now() - start
    })
    const copies = sum(moves.map(({ from, to }) => to.filter(id => !from.includes(id)).length))
    const loads = computeLoads(applied(layout, moves)).filter(({ replicas }) => replicas > 0)
    const of = (key: 'replicas' | 'leaders' | 'bytes') => loads.map(load => load[key])
    const percent = (100 * spread(of('bytes'))) / Math.min(...of('bytes'))
    const cells = [`${(median(times) / 1000).toFixed(1)} s`, copies.toLocaleString('en-US')]
    const row = [name, ...cells, spread(of('replicas')), spread(of('leaders')), `${percent.toFixed(0)} %`]
    console.log(formatLine(row))
    return row
  })
  const cluster = `${nodes} nodes, ${partitions.toLocaleString('en')} partitions`
  const header = [cluster, 'Time', 'Replicas copied', 'Replicas differ by', 'Leaders differ by', 'Bytes differ by']
  publish(null, formatCells(header, rows), describeRounds(rounds))
}

function casesOf(nodes: number, partitions: number) {
  const clusterOf = (shape: Partial<Shape>) =>
    randomCluster(new SeededRandom(1), {
      racks: racksOf(nodes, 0),
      partitions,
      factors: [3],
      sizes: 'skewed',
      ...shape,
    })
  const uneven = clusterOf({})
  const even = applied(uneven, plan(uneven, BALANCE).moves)
  const half = clusterOf({ filled: Math.ceil(nodes / 2), placing: 'striped' })
  const worst = clusterOf({ racks: racksOf(nodes, 4), factors: [1, 2, 3, 3], directories: 4 })
  return [
    { name: 'balanced', layout: even, goal: BALANCE },
    {
      name: 'one node is added',
      layout: { ...even, nodes: [...even.nodes, { ...even.nodes[0]!, id: 0 }] },
      goal: BALANCE,
    },
    { name: 'one node is drained', layout: even, goal: { leaving: [{ node: 1 }] } },
    { name: 'half of the nodes are new', layout: half, goal: BALANCE },
    { name: 'placed at random', layout: uneven, goal: BALANCE },
    { name: 'the same with 4 racks, 4 disks per node and 3 replication factors', layout: worst, goal: BALANCE },
  ]
}
