import { BrokerConfig, type NodeConfig } from '#src/config/broker-config.js'
import { ClusterView } from '#src/coordinator/group/cluster-view.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import type { MetadataImage, PartitionImage, TopicImage } from '#src/metadata/image.js'

const NO_OPTIONS = new Map<string, string>()

/** Topics and options for a group machine. All features are at level 1, and options are not validated. */
export class TestCluster {
  readonly view: ClusterView
  readonly #topics = new Map<string, TopicImage>()
  readonly #groupOptions = new Map<string, ReadonlyMap<string, string>>()
  readonly #image = {
    offset: 0,
    features: { level: () => 1 },
    configs: { of: (_type: number, name: string) => this.#groupOptions.get(name) ?? NO_OPTIONS },
    topics: {
      byName: (name: string) => this.#topics.get(name),
      byId: (id: string) => [...this.#topics.values()].find(topic => topic.id === id),
      partitionById: () => undefined,
      sortedNames: () => [...this.#topics.keys()].sort(),
    },
  }

  constructor(options: Readonly<Record<string, string | number | boolean>> = {}) {
    let config: BrokerConfig | undefined
    this.view = new ClusterView(
      () => (config ??= BrokerConfig.ofStatic({} as NodeConfig, textsOf(options))),
      () => this.#image as unknown as MetadataImage,
    )
  }

  /** Creates or grows a topic, or deletes it with 0 partitions. Returns its id. */
  setTopic(name: string, partitionCount: number): string {
    const before = this.#topics.get(name) ?? null
    const bytes = Buffer.alloc(16, 1)
    bytes.writeInt32BE(++this.#image.offset)
    const id = before?.id ?? bytes.toString('base64url')
    const partitions = Array.from({ length: partitionCount }, () => ({ replicas: [1] }) as unknown as PartitionImage)
    const after = partitionCount === 0 ? null : { name, id, partitions }
    if (after === null) this.#topics.delete(name)
    else this.#topics.set(name, after)
    const topics = new Map([[id, { id, name, before, after, partitions: [...partitions.keys()] }]])
    this.view.topics.onMetadata({ topics, brokers: new Map() } as unknown as MetadataDelta)
    return id
  }

  setGroupOptions(groupId: string, options: Readonly<Record<string, string | number | boolean>>): void {
    this.#groupOptions.set(groupId, textsOf(options))
  }
}

function textsOf(options: object): Map<string, string> {
  return new Map(Object.entries(options).map(([name, value]) => [name, String(value)]))
}

export function emptyCluster(): ClusterView {
  return new TestCluster().view
}
