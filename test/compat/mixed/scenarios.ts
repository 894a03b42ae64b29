import type { Kind } from '../../harness/node.js'
import type { MixedPlan } from './node.js'

/** A cluster of both kinds, and the failures to test. */
export interface Scenario {
  readonly name: string
  readonly about: string
  readonly plan: MixedPlan
  /** The nodes to kill and restart, in this order, while clients write. */
  readonly losses: readonly number[]
  /** The nodes that lose their data, and the kind of node that leads the quorum at that time. */
  readonly wiped: readonly { readonly id: number; readonly leader: 'kafka' | 'ottla' }[]
}

/** Take snapshots after a few changes, so that late nodes get one. */
const OPTIONS = { 'metadata.log.max.record.bytes.between.snapshots': '6000' }
const BOTH = 'broker,controller'

const combined = (...kinds: Kind[]) => kinds.map((kind, at) => ({ kind, id: at + 1, roles: BOTH }) as const)

/** Returns five nodes: three KRaft voters, of which the first is also a broker, and two more brokers. */
const votersAndBrokers = (voter: Kind, broker: Kind): MixedPlan['nodes'] => [
  ...combined(voter),
  ...[2, 3].map(id => ({ kind: voter, id, roles: 'controller' }) as const),
  ...[4, 5].map(id => ({ kind: broker, id, roles: 'broker' }) as const),
]

export const scenarios: readonly Scenario[] = [
  {
    name: 'a',
    about: 'Ottla brokers and Kafka controllers',
    plan: {
      nodes: votersAndBrokers('kafka', 'ottla'),
      quorum: { kind: 'static', voters: [1, 2, 3] },
      directories: 2,
      options: OPTIONS,
    },
    losses: [4, 1],
    wiped: [{ id: 5, leader: 'kafka' }],
  },
  {
    name: 'b',
    about: 'Kafka brokers and Ottla controllers',
    plan: {
      nodes: votersAndBrokers('ottla', 'kafka'),
      quorum: { kind: 'dynamic', voters: [1, 2, 3] },
      directories: 2,
      options: OPTIONS,
    },
    losses: [4, 1],
    wiped: [{ id: 5, leader: 'ottla' }],
  },
  {
    name: 'c1',
    about: 'two Kafka voters and one Ottla voter',
    plan: {
      nodes: combined('kafka', 'kafka', 'ottla'),
      quorum: { kind: 'static', voters: [1, 2, 3] },
      options: OPTIONS,
    },
    losses: [3, 1],
    wiped: [
      { id: 3, leader: 'kafka' },
      { id: 2, leader: 'ottla' },
    ],
  },
  {
    name: 'c2',
    about: 'one Kafka voter and two Ottla voters',
    plan: {
      nodes: combined('kafka', 'ottla', 'ottla'),
      quorum: { kind: 'dynamic', voters: [1, 2, 3] },
      options: OPTIONS,
    },
    losses: [2, 1],
    wiped: [
      { id: 1, leader: 'ottla' },
      { id: 3, leader: 'kafka' },
    ],
  },
]
