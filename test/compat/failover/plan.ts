/** What the suite tells the process of a trial, and what it gets back. */
import type { ClusterPlan } from '../../bench/sick/plan.js'
import type { Scenario } from './scenario.js'

/** The programs of the crowd, installed before the trials because those cannot reach a registry. */
export interface Programs {
  /** The folder whose `node_modules` has kafkajs. */
  readonly kafkajs: string
  readonly python: string
  /** The command line of the Java producer. */
  readonly java: readonly string[]
}

export interface Plan extends ClusterPlan {
  readonly scenario: Scenario
  readonly programs: Programs
}

/** The counts that are not zero, by names such as "aiokafka lost", "java errors" and "leader changes". */
export type Counts = Readonly<Record<string, number>>

export interface Outcome {
  readonly counts: Counts
  readonly acknowledged: number
  readonly isrChanges: number
  readonly demotions: number
  readonly fencings: number
  /** The longest time from before the fault was caused until after it was healed. */
  readonly faultMs: number
}
