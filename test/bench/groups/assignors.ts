/** The time from the members of a large group to the list of changed targets. Also compares the results. */
import assert from 'node:assert/strict'
import { NO_ASSIGNMENT } from '#src/coordinator/group/assignors/assignor.js'
import { assignStickyTasks } from '#src/coordinator/group/assignors/sticky-tasks.js'
import { runToEnd } from '#storage/control-flow.js'
import {
  assignedMembers,
  type Case,
  groupOf,
  type PartitionCase,
  resultOf,
  times,
  toJson,
} from '../../compat/assignors/cases.js'
import { startKafkaAssignors } from '../../compat/assignors/kafka-assignors.js'
import { SeededRandom } from '../../support/random.js'
import { turns } from '../alternate.js'
import { printRows, type Row, row } from '../table.js'

const MEMBERS = 10_000
const TOPICS = 100
const PARTITIONS_PER_TOPIC = 1000
/** In a heterogeneous group. */
const TOPICS_PER_MEMBER = 20
const THREADS_PER_PROCESS = 4
const WARM_RUNS = 3

type Steps = Readonly<Record<'first assignment' | 'one member joins', Case>>

const WORKS: Readonly<Record<string, (random: SeededRandom) => Steps>> = {
  '`uniform`': random => partitionSteps(random, 'uniform', true),
  '`uniform`, different subscriptions': random => partitionSteps(random, 'uniform', false),
  '`range`': random => partitionSteps(random, 'range', true),
  '`simple`': random => partitionSteps(random, 'simple', true),
  '`sticky`, one standby': taskSteps,
}

function partitionSteps(random: SeededRandom, assignor: PartitionCase['assignor'], homogeneous: boolean): Steps {
  const topics = times(TOPICS, index => ({
    name: `t${index}`,
    id: random.uuid(),
    partitionCount: PARTITIONS_PER_TOPIC,
  }))
  const all = new Set(topics.map(({ name }) => name))
  const members = times(MEMBERS, index => ({
    memberId: random.uuid(),
    topicNames: homogeneous ? all : new Set(times(TOPICS_PER_MEMBER, step => topics[(index + step) % TOPICS]!.name)),
    assignment: NO_ASSIGNMENT,
  }))
  const group = groupOf(topics, members, homogeneous)
  const assigned = assignedMembers({ assignor, group: { ...group, members: members.slice(1) } })
  return {
    'first assignment': { assignor, group },
    'one member joins': { assignor, group: { ...group, members: [...assigned, members[0]!] } },
  }
}

function taskSteps(random: SeededRandom): Steps {
  const subtopologies = times(TOPICS, index => ({ id: String(index), taskCount: PARTITIONS_PER_TOPIC, stateful: true }))
  const members = times(MEMBERS, index => ({
    memberId: random.uuid(),
    processId: `process-${Math.floor(index / THREADS_PER_PROCESS)}`,
    assigned: { active: NO_ASSIGNMENT, standby: NO_ASSIGNMENT },
  }))
  const group = { members, subtopologies, standbyReplicas: 1 }
  const targets = runToEnd(assignStickyTasks({ ...group, members: members.slice(1) }))
  const assigned = members.map(member => {
    const target = targets.get(member.memberId)
    return { ...member, target, assigned: target ?? member.assigned }
  })
  return {
    'first assignment': { assignor: 'sticky', group },
    'one member joins': { assignor: 'sticky', group: { ...group, members: assigned } },
  }
}

function timeOttla(input: Case): number {
  const start = performance.now()
  resultOf(input)
  return performance.now() - start
}

export async function assignorRows(rounds: number, withKafka: boolean): Promise<Row[]> {
  const kafka = withKafka ? await startKafkaAssignors('java', ['-Xms1G', '-Xmx1G']) : null
  const sides = new Map<string, (input: Case) => number | Promise<number>>([['Ottla', timeOttla]])
  if (kafka !== null) sides.set('Kafka', kafka.timeLatest)
  const rows: Row[] = []
  try {
    for (const [work, stepsOf] of Object.entries(WORKS)) {
      for (const [name, input] of Object.entries(stepsOf(new SeededRandom(1)))) {
        if (kafka !== null) {
          const theirs = await kafka.ask(input)
          assert.ok(toJson(resultOf(input)) === JSON.stringify(theirs.result), `${work}, ${name}: the results differ`)
        }
        const values = new Map([...sides.keys()].map(side => [side, [] as number[]]))
        for (const [side, time] of turns([...sides], WARM_RUNS + rounds)) values.get(side)!.push(await time(input))
        for (const timesMs of values.values()) timesMs.splice(0, WARM_RUNS)
        rows.push(...printRows([row(work, { name, unit: 'ms' }, values)]))
      }
    }
  } finally {
    kafka?.stop()
  }
  return rows
}
