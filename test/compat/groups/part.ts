import type { SuiteContext } from '../../harness/checks.js'
import type { Kind } from '../../harness/node.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import type { Clients } from './clients.js'

export interface PartContext extends SuiteContext {
  readonly cluster: MixedCluster
  readonly clients: Clients
  /** The kind of the tested nodes: Ottla, or Kafka to validate the checks. */
  readonly tested: Kind
  /** Runs a check that the next ones depend on. If it fails, the part ends. */
  readonly step: (name: string, body: () => Promise<void>) => Promise<void>
}

/** A scenario with its own cluster. */
export interface Part {
  readonly name: string
  readonly about: string
  readonly nodes: readonly Kind[]
  /** The number of partitions that the clients use. */
  readonly partitions: number
  readonly run: (context: PartContext) => Promise<void>
}
