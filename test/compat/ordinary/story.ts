import type { Day } from './day.js'
import { PARTITIONS } from './traffic.js'

export type Configs = Readonly<Record<string, string | number | boolean>>

/** Something that people do with Kafka. The same code runs on Ottla and on Apache Kafka, each time on new nodes. */
export interface Story {
  /** The name for `--only`, and of the file in recorded/. */
  readonly name: string
  readonly about: string
  readonly nodes: 1 | 3
  /** If true, clients and nodes connect with TLS. */
  readonly tls?: boolean
  /** Broker configs of all nodes. */
  readonly configs?: Configs
  /** Flags of `ottla start`, which Kafka does not get. */
  readonly ottlaFlags?: readonly string[]
  /** Matches the log lines, findings of the doctor and metrics that are right to appear in this story. */
  readonly trueAlarms?: RegExp
  /** Runs between the phases `start` and `end`, which every story has. */
  readonly run: (day: Day) => Promise<void>
}

/** What the nodes of a story depend on. */
export type Setup = Omit<Story, 'run'>

/** Broker configs with which retention, compaction and deletion take seconds instead of minutes. */
export const QUICK_CLEANUP: Configs = {
  'log.initial.task.delay.ms': 500,
  'log.retention.check.interval.ms': 500,
  'log.cleaner.backoff.ms': 500,
  'log.segment.delete.delay.ms': 500,
}

export function brokerConfigsOf({ nodes, configs }: Setup): Configs {
  return {
    'num.partitions': PARTITIONS,
    'default.replication.factor': nodes,
    'min.insync.replicas': Math.min(2, nodes),
    'group.initial.rebalance.delay.ms': 0,
    // The default would cost each Kafka node 128 MiB.
    'log.cleaner.dedupe.buffer.size': 8 << 20,
    ...configs,
  }
}
