import type { Step } from '../step.js'
import { coordinatorSteps } from './coordinator.js'
import { offsetSteps } from './offsets.js'
import { randomSteps } from './random.js'
import { recordSteps } from './records.js'
import { versionSteps } from './versions.js'

/** Transactions: the coordinator, records, offsets of groups, and every transaction.version. */
export function transactionSteps(isShort: boolean): Step[] {
  return [
    ...coordinatorSteps(),
    ...randomSteps(1, isShort ? 300 : 1500),
    ...recordSteps(),
    ...offsetSteps(),
    ...versionSteps(),
  ]
}
