import { groupBy } from '../../base/lists.js'
import { REMOTE_METADATA_TOPIC } from '../../config/remote-metadata-topic.js'
import { GROUP_TOPIC, SHARE_TOPIC, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { firstFew } from './finding.js'

/** The feature that depends on writes to each internal topic. */
const USES = new Map([
  [GROUP_TOPIC, 'consumer groups'],
  [TRANSACTION_TOPIC, 'transactions'],
  [SHARE_TOPIC, 'share groups'],
  [SCHEMAS_TOPIC, 'changes of schemas'],
  [REMOTE_METADATA_TOPIC, 'uploads of tiered topics'],
])

interface Blocked {
  readonly topic: string
  readonly isr: readonly number[]
}

/** A sentence to append that names the features stopped by blocked internal topics, or '' if there are none. */
export function stoppedUsesText(blocked: readonly Blocked[]): string {
  const uses = [...USES].filter(([name]) => blocked.some(({ topic }) => topic === name)).map(([, use]) => use)
  return uses.length === 0 ? '' : ` That stops ${uses.join(', ')}.`
}

/**
 * Builds commands that lower min.insync.replicas for all blocked internal topics and a few others. They change each
 * topic, because topics may override the cluster's default, and changing that default clears all ELRs.
 */
export function loweringCommands(blocked: readonly Blocked[]): string[] {
  const topics = [...groupBy(blocked, ({ topic }) => topic)]
  const named = [...topics.filter(([name]) => USES.has(name)), ...firstFew(topics.filter(([name]) => !USES.has(name)))]
  return named.map(([name, some]) => `ottla configs set --topic ${name} min.insync.replicas=${fewestInSync(some)}`)
}

export function fewestInSync(blocked: readonly Blocked[]): number {
  return blocked.reduce((least, { isr }) => Math.min(least, isr.length), Infinity)
}
