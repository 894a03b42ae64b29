import { groupBy } from '../../base/lists.js'
import { REMOTE_METADATA_TOPIC } from '../../config/remote-metadata-topic.js'
import { GROUP_TOPIC, SHARE_TOPIC, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { firstFew } from './finding.js'

/** What stops while an internal topic refuses writes. */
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

/** A sentence that begins with a space; empty if no internal topic is blocked. */
export function stoppedUsesText(blocked: readonly Blocked[]): string {
  const uses = [...USES].filter(([name]) => blocked.some(({ topic }) => topic === name)).map(([, use]) => use)
  return uses.length === 0 ? '' : ` That stops ${uses.join(', ')}.`
}

/**
 * The commands that let all internal topics, and the first few others, accept writes again. They name each topic,
 * because some topics override the option of the cluster, and a change of that option clears the ELRs of all topics.
 */
export function loweringCommands(blocked: readonly Blocked[]): string[] {
  const topics = [...groupBy(blocked, ({ topic }) => topic)]
  const named = [...topics.filter(([name]) => USES.has(name)), ...firstFew(topics.filter(([name]) => !USES.has(name)))]
  return named.map(([name, some]) => `ottla configs set --topic ${name} min.insync.replicas=${fewestInSync(some)}`)
}

export function fewestInSync(blocked: readonly Blocked[]): number {
  return blocked.reduce((least, { isr }) => Math.min(least, isr.length), Infinity)
}
