import type { Mutant } from './mutants.js'

const MOVES = { nodes: 3, io: 'queued', focus: ['--moves', 'yes'], breaks: 'no planned move drops a record' } as const

export const MOVE_MUTANTS: readonly Mutant[] = [
  {
    ...MOVES,
    name: 'planned move: a leader stops without waiting for its followers',
    file: 'src/broker/broker-role.js',
    find: 'this.additions.plannedHandOver.drain()',
    put: 'null',
  },
  {
    ...MOVES,
    name: 'planned move: the controller replaces a leader without asking it',
    file: 'src/controller/partitions/partition-changer.js',
    find: '!handsOver(context.image.cluster.broker(leader))',
    put: 'true',
  },
  {
    ...MOVES,
    name: 'planned move: a leader takes writes after its offer',
    file: 'src/health/planned-hand-over.js',
    find: "succession.holdWrites('move')",
    put: 'void 0',
  },
  {
    ...MOVES,
    name: 'planned move: a leader does not wait for records with acks=0',
    seed: 2,
    file: 'src/replication/produce/produce-operation.js',
    find: 'partition.onAccepted(end)',
    put: 'acks !== 0 && partition.onAccepted(end)',
  },
]
