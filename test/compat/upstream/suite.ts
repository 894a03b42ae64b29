import type { Access, NodeGroup } from '../node-group.js'
import type { Outcome } from './record.js'

/** The result of a test case. A unit may have several cases, such as subtests or the tests of a file. */
export interface CaseResult {
  readonly name: string
  readonly outcome: Outcome
  readonly tookMs: number
  /** The output of a failed case. */
  readonly output?: string
}

/** The parameters of a suite. */
export interface UpstreamContext {
  readonly bootstrap: string
  /** The nodes with their other listeners, if this process started them for `BrokerWanted.nodeIds`. */
  readonly nodes: NodeGroup | undefined
  /** The prefix for topics and groups, if the suite supports one. */
  readonly prefix: string
  /** The units to run. */
  readonly units: readonly string[]
  /** The cases of these units that must not run. */
  readonly leftOut: readonly string[]
  /** The number of concurrent processes. */
  readonly jobs: number
  readonly report: (result: CaseResult) => void
}

/** An installed suite. */
export interface InstalledSuite {
  /** The version of the client. */
  readonly version: string
  /** The names of everything that can run separately. */
  readonly units: readonly string[]
  readonly run: (context: UpstreamContext) => Promise<void>
}

export interface BrokerWanted {
  /** Options of each broker as `name=value`. They override those of every run. */
  readonly overrides: readonly string[]
  /** The ids of the brokers. Default: one broker. */
  readonly nodeIds?: readonly number[]
  /** Whether each of these brokers has its own rack: `RACK` and its id. Default: true. */
  readonly hasRacks?: boolean
  /** The listeners and users of these brokers. One listener must be named PLAINTEXT. Default: only that one. */
  readonly access?: Access
}

/** A client's own test suite. */
export interface UpstreamSuite {
  readonly name: string
  readonly about: string
  /** How many of its processes can run at the same time on two cores. */
  readonly jobs: number
  /** The brokers that the suite needs. */
  readonly broker: BrokerWanted
  /** Returns the unit of a case. */
  readonly unitOf: (name: string) => string
  /** Whether a unit is slow and runs only with `--long`. */
  readonly isLong: (unit: string) => boolean
  /**
   * Installs what the suite needs. Returns a message if the suite cannot run on this machine; the others still run.
   * `directory`: the value of `--suite-dir` for this suite.
   */
  readonly install: (directory: string | undefined) => Promise<InstalledSuite | string>
}
