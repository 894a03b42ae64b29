/** Implements the option `restore` of embedded brokers. This file is loaded only if that option is set. */
import type { Disk } from '#storage/disk.js'
import type { Broker } from '../broker/create-broker.js'
import { openStore } from '../object-store/open-store.js'
import type { Logger } from '../runtime/logger.js'
import { createNodeRandom } from '../runtime/node/random.js'
import { Restore } from '../tools/backup/restore/restore.js'
import type { LocalNode } from '../tools/backup/restore/write-nodes.js'
import { textOf } from '../tools/transfer/report.js'
import type { RestoreArgument } from './control-options.js'
import { NotYet, Operation } from './controls/data/operation.js'
import { warnOfUnknownArguments } from './warnings.js'

const ARGUMENTS: Readonly<Record<keyof RestoreArgument, true>> = { source: true, backup: true, at: true, topics: true }
const IN_SYNC_TIMEOUT_MS = 120_000

export interface EmbeddedTarget {
  readonly nodes: readonly LocalNode[]
  readonly disk: Disk
  readonly logger: Logger
  readonly clusterId?: string
}

/** Restores a backup with retention turned off, so that a test finds the same data however old the backup is. */
export async function restoreEmbedded(given: string | RestoreArgument, target: EmbeddedTarget): Promise<void> {
  const { source, backup, at, topics } = checked(given)
  const brokers = target.nodes.map(({ config }) => ({ id: config.node.nodeId, rack: config.get('broker.rack') }))
  const choices = { backup, topics, atMs: at?.valueOf(), keepsOldRecords: true, label: createNodeRandom().uuid() }
  const store = await openStore(source)
  try {
    const restore = await Restore.prepare({ ...target, ...choices, brokers, store })
    for (const note of [...restore.notes, ...restore.cutProblems.map(textOf)])
      target.logger.info({}, `restore: ${note}`)
    await restore.run()
  } finally {
    store.close()
  }
}

/** Waits until all replicas are in sync, so that a test can stop a node right after the start. */
export function untilInSync(brokers: () => readonly Broker[]): Promise<void> {
  return new Operation('restoring', brokers, { timeoutMs: IN_SYNC_TIMEOUT_MS }).run(async operation => {
    await operation.retry(() => {
      for (const { name, partitions } of operation.image.topics.all()) {
        if (partitions.some(({ isr, replicas }) => isr.length < replicas.length))
          throw new NotYet(`${name} is not in sync`)
      }
    })
    await operation.catchUp()
  })
}

function checked(given: string | RestoreArgument): RestoreArgument {
  const argument = typeof given === 'string' ? { source: given } : given
  const isText = (value: unknown): boolean => typeof value === 'string' && value !== ''
  if (!isText(argument?.source)) throw new TypeError('restore: allowed is a folder, a URL, or an object with a source')
  warnOfUnknownArguments('restore', argument, ARGUMENTS)
  const { backup, at, topics } = argument
  if (backup !== undefined && !isText(backup)) throw new TypeError('restore.backup: allowed is the id of a backup')
  if (at !== undefined && !Number.isFinite(at?.valueOf())) {
    throw new TypeError('restore.at: allowed is a Date, or ms since 1970')
  }
  if (topics !== undefined && !(Array.isArray(topics) && topics.every(isText))) {
    throw new TypeError('restore.topics: allowed is a list of names')
  }
  return argument
}
