import type { Mutant } from './mutants.js'

const FOLDER = 'src/controller/balancer'
/** Few faults leave the balancer more time to act. */
const CALM = { nodes: 3, balance: true, focus: ['--faults', 'break a connection', '--dirs', '1'] } as const

export const BALANCE_MUTANTS: readonly Mutant[] = [
  {
    ...CALM,
    name: 'balancer forgets a half-filled node when the controller changes',
    seed: 14,
    file: `${FOLDER}/balancer.js`,
    find: 'stored?.settled.length && this.#settings.isEnabled',
    put: 'false',
    // The controller is killed at the first move, and unfinished copies alone would leave the node new.
    unguarded: { file: `${FOLDER}/replica-summary.js`, find: '!isCopy ||', put: 'true ||' },
    breaks: 'balancing converges',
  },
  {
    ...CALM,
    name: 'balancer keeps a move to a dead node',
    seed: 22,
    file: `${FOLDER}/write-moves.js`,
    find: 'changes.unwanted.filter(move => cancel(context, move, records))',
    put: '[]',
    breaks: 'balancing converges',
  },
  {
    ...CALM,
    name: 'balancer moves a partition back and forth between full disks',
    seed: 10,
    file: `${FOLDER}/balancer.js`,
    find: 'this.#running.arrivedWithin(restMs, this.#now)',
    put: '[]',
    breaks: 'balancing does not oscillate',
  },
  {
    ...CALM,
    name: 'balancer ignores reassignments by hand',
    seed: 27,
    file: `${FOLDER}/balancer.js`,
    find: 'this.#areOthersBusy || this.#now - this.#othersAt < quietMs',
    put: 'false',
    breaks: 'balancing yields',
  },
  {
    ...CALM,
    name: 'balancer ignores the claim of a command',
    seed: 23,
    file: `${FOLDER}/balancer.js`,
    find: 'this.#claim !== null &&',
    put: 'false &&',
    breaks: 'balancing yields',
  },
  {
    ...CALM,
    name: 'balancer leaves the throttles of a topic behind',
    seed: 2,
    file: `${FOLDER}/write-moves.js`,
    find: '...changes.throttled, ',
    put: '',
    breaks: 'throttles last as long as their moves',
  },
  {
    ...CALM,
    name: 'balancer plans without racks',
    seed: 12,
    file: `${FOLDER}/layout.js`,
    find: 'return { id, rack, isUp',
    put: 'return { id, rack: null, isUp',
    breaks: 'balancing keeps racks apart',
  },
  {
    ...CALM,
    name: 'balancer takes the old replica out of the ISR when a move starts',
    seed: 2,
    file: `${FOLDER}/write-moves.js`,
    find: '[...to, ...removingReplicas], ',
    put: '[...to, ...removingReplicas], isr: without(topic.partitions[move.partition].isr, removingReplicas), ',
    breaks: 'balancing keeps replicas in sync',
  },
]
