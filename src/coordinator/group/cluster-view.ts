import type { BrokerConfig } from '../../config/broker-config.js'
import { groupOptions } from '../../config/group-options.js'
import type { ConfigMap } from '../../config/layers.js'
import type { TypedValue, ValueOfOption } from '../../config/option.js'
import type { BrokerOptionName, BrokerValues } from '../../config/options.js'
import { GROUP_BOUNDS } from '../../config/resource-checks.js'
import { parseValue } from '../../config/values.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import type { ModernGroupType } from './group-rules.js'
import { TopicView } from './topic-view.js'

/** The parsed values of all group options by name. */
export type GroupValues = { readonly [N in keyof typeof groupOptions]: ValueOfOption<(typeof groupOptions)[N]> }

const FEATURES = { consumer: 'group.version', share: 'share.version', streams: 'streams.version' }

/** A live view of what groups need to know about the cluster: topics, options and feature levels. */
export class ClusterView {
  readonly topics: TopicView
  readonly #config: () => BrokerConfig
  readonly #image: () => MetadataImage
  readonly #parsed = new WeakMap<ConfigMap, { readonly broker: BrokerValues; readonly values: GroupValues }>()

  constructor(config: () => BrokerConfig, image: () => MetadataImage) {
    this.#config = config
    this.#image = image
    this.topics = new TopicView(image)
  }

  get broker(): BrokerValues {
    return this.#config().values
  }

  /** The finalized level of the feature that enables a type of group. */
  levelOf(type: ModernGroupType): number {
    return this.#image().features.level(FEATURES[type])
  }

  /** Returns a group's options, with the broker's defaults and limits applied. Cached until an option changes. */
  optionsOf(groupId: string): GroupValues {
    const { broker } = this
    const overrides = this.#image().configs.of(ResourceType.GROUP, groupId)
    const known = this.#parsed.get(overrides)
    if (known?.broker === broker) return known.values
    const values = parseGroupValues(broker, overrides)
    this.#parsed.set(overrides, { broker, values })
    return values
  }
}

function parseGroupValues(broker: BrokerValues, overrides: ConfigMap): GroupValues {
  const values: Record<string, TypedValue> = {}
  for (const [name, option] of Object.entries(groupOptions)) {
    const parse = (text: string | null | undefined) => {
      const parsed = text == null ? null : parseValue(name, option, text)
      return parsed?.ok ? parsed.value : null
    }
    values[name] =
      parse(overrides.get(name)) ?? broker[`group.${name}` as BrokerOptionName] ?? parse(option.defaultText)
  }
  // Clamp the group's options to the broker's limits, which may have changed since the options were set.
  for (const [name, min, max] of GROUP_BOUNDS) {
    if (!overrides.has(name)) continue
    if (min !== null) values[name] = Math.max(values[name] as number, broker[min] as number)
    if (max !== null) values[name] = Math.min(values[name] as number, broker[max] as number)
  }
  return values as GroupValues
}
