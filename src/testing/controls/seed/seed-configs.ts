/** Compares the configs and topics of a seed with those of the cluster. */
import type { ConfigMap } from '../../../config/layers.js'
import { MIN_ISR } from '../../../config/replica-defaults.js'
import { ResourceType } from '../../../metadata/image.js'
import { hasDynamicMinIsr } from '../../../metadata/replica-marks.js'
import { configText } from '../../../request/audit/config-changes.js'
import { counted } from '../../../runtime/text.js'
import { type Mode, setConfig } from '../data/create-topics.js'
import type { InputGroup } from '../data/group-config.js'
import type { Operation } from '../data/operation.js'
import type { InputTopic } from '../data/topic-input.js'
import { markOf, type SeedHistory } from './seed-history.js'

const FLAGS = { [ResourceType.TOPIC]: '--topic', [ResourceType.GROUP]: '--group', [ResourceType.BROKER]: '--cluster' }
type ConfigType = keyof typeof FLAGS

export const AFTER_DELETION = 'To seed the topic anew, and lose its records, restart after this command'

/**
 * Sets those configs of a group or the cluster that neither a seed nor an operator has set before, and returns them.
 * Without `maySet`, it only reports.
 */
export async function createConfigs(
  operation: Operation,
  history: SeedHistory,
  [type, resource]: readonly [ConfigType, InputGroup],
  mode: Mode,
  maySet = true,
): Promise<ConfigMap> {
  const markOfName = (name: string): string => markOf('config', type, resource.name, name)
  const { image } = operation
  // A new cluster stores a default for min.insync.replicas, which nobody has chosen.
  const isSet = (name: string): boolean =>
    image.configs.of(type, resource.name).has(name) && (name !== MIN_ISR || hasDynamicMinIsr(image))
  const config = new Map(
    [...resource.config].filter(([name]) => maySet && !isSet(name) && !history.has(markOfName(name))),
  )
  operation.restartTimeout()
  await operation.retry(() => setConfig(operation, type, { ...resource, config }, mode))
  if (mode === 'check') return config
  await history.add([...resource.config.keys()].map(markOfName))
  const others = new Map([...resource.config].filter(([name]) => !config.has(name)))
  compareConfigs(operation, history, type, { ...resource, config: others })
  return config
}

/** Reports the configs that differ from the seed. Returns whether there are none. */
function compareConfigs({ image }: Operation, history: SeedHistory, type: ConfigType, resource: InputGroup): boolean {
  const current = image.configs.of(type, resource.name)
  const different = [...resource.config].filter(([name, value]) => current.get(name) !== value)
  if (different.length === 0) return true
  const kept = different.map(([name]) =>
    current.has(name) ? configText(type, { name, value: current.get(name)! }) : `no ${name}`,
  )
  const wanted = different.map(([name, value]) => configText(type, { name, value }))
  const command = ['configs', 'set', FLAGS[type], resource.name, ...wanted].filter(Boolean)
  history.report(resource.place.at('config'), `not applied, because the cluster has ${kept.join(', ')}`, command)
  return false
}

/** Reports how an existing topic differs from the seed. Returns whether it is fit for the seed's records. */
export function compareTopic(operation: Operation, history: SeedHistory, topic: InputTopic): boolean {
  const existing = operation.image.topics.byName(topic.name)?.partitions
  if (existing === undefined) return true
  const { name, place } = topic
  const [partitions, replicas] = [topic.partitions ?? existing.length, existing[0]!.replicas.length]
  const kept = `the topic exists with ${counted(existing.length, 'partition')}, which it keeps`
  if (partitions > existing.length)
    history.report(place, kept, ['topics', 'alter', name, '--partitions', `${partitions}`])
  if (partitions < existing.length) history.report(place, kept, ['topics', 'delete', name], AFTER_DELETION)
  if (replicas !== (topic.replicationFactor ?? replicas)) {
    const command = ['topics', 'alter', name, '--replication-factor', `${topic.replicationFactor}`]
    history.report(place, `the topic exists with replication factor ${replicas}, which it keeps`, command)
  }
  return compareConfigs(operation, history, ResourceType.TOPIC, topic) && partitions <= existing.length
}
