import { MIN_ISR, STORED_MIN_ISR_DEFAULT } from '../../config/replica-defaults.js'
import { quotaOwner } from '../../kafka-client/admin/quotas.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { hasDynamicMinIsr } from '../../metadata/replica-marks.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import type { Definition } from './file/definition.js'
import type { ClusterState, Configs } from './plan.js'

/** Like `readCluster`, inside a node, which has it all in memory. It covers neither schemas nor `wanted.owns`. */
export function readImage(image: MetadataImage, wanted: Definition): ClusterState {
  const configsOf = (type: number, name: string): Configs => {
    const own = image.configs.of(type, name)
    // The controller stores defaults for min.insync.replicas, which nobody has chosen.
    const isDefault =
      type === ResourceType.BROKER ? !hasDynamicMinIsr(image) : own.get(MIN_ISR) === STORED_MIN_ISR_DEFAULT
    return { own: isDefault ? new Map([...own].filter(([key]) => key !== MIN_ISR)) : own }
  }
  const topics = wanted.topics.flatMap(({ name }) => image.topics.byName(name) ?? [])
  const users = wanted.users.map(({ name }) => {
    const stored = SCRAM_MECHANISMS.flatMap(scram => {
      const credential = image.scram.credential(scram.type, name)
      return credential ? [[scram.name, credential.iterations] as const] : []
    })
    return [name, new Map(stored)] as const
  })
  return {
    cluster: configsOf(ResourceType.BROKER, ''),
    topics: new Map(
      topics.map(({ name, id, partitions }) => {
        const { replicas, removingReplicas } = partitions[0]!
        const sizes = { partitions: partitions.length, replicationFactor: replicas.length - removingReplicas.length }
        return [name, { id, isInternal: false, ...sizes, ...configsOf(ResourceType.TOPIC, name) }]
      }),
    ),
    groups: new Map(wanted.groups.map(({ name }) => [name, configsOf(ResourceType.GROUP, name)])),
    users: new Map(users.filter(([, stored]) => stored.size > 0)),
    acls: wanted.acls.length === 0 ? [] : [...image.acls.entries.values()],
    quotas: (wanted.quotas.length === 0 ? [] : [...image.clientQuotas.all()]).map(({ entity, quotas }) => ({
      owner: quotaOwner(Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName]))),
      own: new Map([...quotas].map(([name, value]) => [name, String(value)])),
    })),
    subjects: new Map(),
    registered: new Map(),
  }
}
