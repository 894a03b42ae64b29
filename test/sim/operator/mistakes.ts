import { SeededRandom } from '../../support/random.js'
import type { Plan } from '../plan.js'
import {
  forgottenStart,
  hastyElection,
  needlessRecovery,
  prematureRecovery,
  repeatedRecovery,
  wrongNode,
  wrongVoter,
} from './command-mistakes.js'
import { emptyDisk, oldDisk, swappedDisks, unmountedDisk, unmountedMajority } from './disk-mistakes.js'
import type { Operator } from './operator.js'
import { anyOrder, duplicateId, longAbsence, newAddresses, wrongAddresses } from './start-mistakes.js'

export interface Mistake {
  readonly name: string
  /** Makes the mistake, and then starts all nodes as they should run. */
  readonly make: (operator: Operator) => Promise<void>
  /** Whether it is possible with a single node. */
  readonly fitsOneNode?: boolean
  /** By default, it is made when the cluster has recovered from the faults, which could otherwise excuse its harm. */
  readonly isDuringFaults?: boolean
}

export const MISTAKES: readonly Mistake[] = [
  { name: 'any-order', make: anyOrder, isDuringFaults: true },
  { name: 'swapped-disks', make: swappedDisks, isDuringFaults: true },
  { name: 'empty-disk', make: emptyDisk },
  { name: 'unmounted-disk', make: unmountedDisk },
  { name: 'unmounted-majority', make: unmountedMajority, fitsOneNode: true },
  { name: 'old-disk', make: oldDisk },
  { name: 'duplicate-id', make: duplicateId },
  { name: 'new-addresses', make: newAddresses, fitsOneNode: true },
  { name: 'wrong-addresses', make: wrongAddresses },
  { name: 'hasty-election', make: hastyElection },
  { name: 'needless-recovery', make: needlessRecovery },
  { name: 'premature-recovery', make: prematureRecovery },
  { name: 'repeated-recovery', make: repeatedRecovery },
  { name: 'wrong-voter', make: wrongVoter },
  { name: 'wrong-node', make: wrongNode },
  { name: 'forgotten-start', make: forgottenStart },
]

/**
 * This operator mistake is simulated only if it is requested by name. It is not in `MISTAKES`, because a longer list
 * would change which mistake each regression seed picks at random.
 */
const LONG_ABSENCE: Mistake = { name: 'long-absence', make: longAbsence }

/** `wanted` is the name of a mistake, 'no', or null to let the seed decide. */
export function drawMistake(seed: number, { nodes }: Plan, wanted: string | null): Mistake | null {
  if (wanted === 'no') return null
  if (wanted === LONG_ABSENCE.name) return nodes >= 3 ? LONG_ABSENCE : null
  const possible = MISTAKES.filter(({ fitsOneNode }) => nodes > 1 || fitsOneNode)
  if (wanted === null) {
    const random = new SeededRandom(Math.imul(seed + 41, 0x7feb352d) >>> 0)
    return random.below(8) < (nodes > 1 ? 7 : 2) ? random.pick(possible) : null
  }
  const names = MISTAKES.map(({ name }) => name)
  if (!names.includes(wanted))
    throw new Error(`--mistake ${wanted}: allowed are no, ${LONG_ABSENCE.name}, ${names.join(', ')}`)
  return possible.find(({ name }) => name === wanted) ?? null
}
