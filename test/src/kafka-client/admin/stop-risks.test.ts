import assert from 'node:assert/strict'
import { test } from 'node:test'
import { votersOf } from '#src/kafka-client/admin/quorum.js'
import { partitionRisks, quorumRisks, type Risk, type StopPartition } from '#src/kafka-client/admin/stop-risks.js'

interface Scenario {
  readonly stopping: number[]
  readonly risks: Risk['reason'][]
  /** The risks with --accept-downtime. Default: the same. */
  readonly risksIfAccepted?: Risk['reason'][]
}

function expectRisks(find: (acceptsDowntime: boolean) => Risk[], { risks, risksIfAccepted = risks }: Scenario): void {
  const reasons = (acceptsDowntime: boolean) => find(acceptsDowntime).map(({ reason }) => reason)
  assert.deepEqual({ risks: reasons(false), risksIfAccepted: reasons(true) }, { risks, risksIfAccepted })
}

const SERVING = new Set([1, 2, 3])
const HEALTHY = { topic: 't', partition: 0, leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3], minIsr: 2, catchingUp: [] }

const PARTITIONS: Record<string, Scenario & Partial<StopPartition>> = {
  'one of three replicas may stop': { stopping: [1], risks: [] },
  'two of three replicas may not stop': { stopping: [1, 2], risks: ['too-many-nodes'] },
  'a replica may not leave an ISR of the minimum size': { isr: [1, 2], stopping: [1], risks: ['under-min-isr'] },
  'a replica outside the ISR may stop': { isr: [1, 2], stopping: [3], risks: [] },
  'the last replica in the ISR may not stop': { isr: [1], minIsr: 1, stopping: [1], risks: ['offline'] },
  'a replica of an offline partition may stop': { isr: [1], leader: null, stopping: [1], risks: [] },
  'with a minimum of one, one of two in sync may stop': { isr: [1, 2], minIsr: 1, stopping: [1], risks: [] },
  'no replica may stop while another is catching up': {
    isr: [1, 2],
    minIsr: 1,
    catchingUp: [3],
    stopping: [1],
    risks: ['catching-up'],
  },
  'a member of the ISR that does not respond does not count': {
    replicas: [1, 2, 9],
    isr: [1, 2, 9],
    stopping: [1],
    risks: ['under-min-isr'],
  },
  'the only replica may stop if the user accepts downtime': {
    replicas: [1],
    isr: [1],
    stopping: [1],
    risks: ['no-spare-replica'],
    risksIfAccepted: [],
  },
  'one of two replicas may stop if the user accepts downtime': {
    replicas: [1, 2],
    isr: [1, 2],
    stopping: [1],
    risks: ['no-spare-replica'],
    risksIfAccepted: [],
  },
  'one of two replicas may not stop while the other is out of sync': {
    replicas: [1, 2],
    isr: [1],
    stopping: [1],
    risks: ['no-spare-replica'],
    risksIfAccepted: ['offline'],
  },
  'both of two replicas may not stop': { replicas: [1, 2], isr: [1, 2], stopping: [1, 2], risks: ['too-many-nodes'] },
}

for (const [name, scenario] of Object.entries(PARTITIONS)) {
  test(name, () => {
    const { stopping } = scenario
    const partition = { ...HEALTHY, ...scenario }
    expectRisks(acceptsDowntime => partitionRisks([partition], SERVING, { stopping, acceptsDowntime }), scenario)
  })
}

const QUORUMS: Record<string, Scenario & { voters: number[]; behind?: number[]; observers?: number[] }> = {
  'one of three voters may stop': { voters: [1, 2, 3], stopping: [1], risks: [] },
  'a voter may not stop while another is behind': { voters: [1, 2, 3], behind: [3], stopping: [1], risks: ['quorum'] },
  'a voter that is behind may stop': { voters: [1, 2, 3], behind: [3], stopping: [3], risks: [] },
  'an observer does not replace a voter that is behind': {
    voters: [1, 2, 3],
    behind: [3],
    observers: [4],
    stopping: [1],
    risks: ['quorum'],
  },
  'an observer may stop while a voter is behind': {
    voters: [1, 2, 3],
    behind: [3],
    observers: [4],
    stopping: [4],
    risks: [],
  },
  'two of five voters may stop': { voters: [1, 2, 3, 4, 5], stopping: [1, 2], risks: [] },
  'two of four voters may not stop': { voters: [1, 2, 3, 4], stopping: [1, 2], risks: ['too-many-nodes'] },
  'one of two voters may stop if the user accepts downtime': {
    voters: [1, 2],
    stopping: [1],
    risks: ['no-spare-voter'],
    risksIfAccepted: [],
  },
  'one of two voters may not stop while the other is behind': {
    voters: [1, 2],
    behind: [2],
    stopping: [1],
    risks: ['no-spare-voter'],
    risksIfAccepted: ['quorum'],
  },
}

for (const [name, scenario] of Object.entries(QUORUMS)) {
  test(name, () => {
    const { voters, behind = [], observers = [], stopping } = scenario
    const members = [...voters, ...observers].map(node => {
      const state = { isVoter: voters.includes(node), isCaughtUp: !behind.includes(node), isRunning: true, end: 0 }
      return { node, directoryId: null, endpoints: [], ...state }
    })
    const quorum = { leader: 1, epoch: 1, isStatic: true, members }
    expectRisks(acceptsDowntime => quorumRisks(votersOf(quorum), { stopping, acceptsDowntime }), scenario)
  })
}
