import { entryOf } from '../../base/lists.js'
import { type ConfigResource, type ConfigsImage, ResourceType } from '../image.js'
import type { MetadataRecordValues } from '../record.js'

const noConfig: ReadonlyMap<string, string> = new Map()
const resourceTypes: readonly number[] = Object.values(ResourceType)

/** Dynamic configurations, built by replaying records. A resource's option map is copied before it is changed. */
export class ConfigsState implements ConfigsImage {
  readonly #byType = new Map<number, Map<string, ReadonlyMap<string, string>>>()
  /** The resources changed since the last `takeChanges`, with their new configs, keyed by type and name. */
  #touched = new Map<string, { readonly resource: ConfigResource; readonly config: Map<string, string> }>()

  of(type: number, name: string): ReadonlyMap<string, string> {
    return this.#byType.get(type)?.get(name) ?? noConfig
  }

  resourceNames(type: number): readonly string[] {
    return [...(this.#byType.get(type)?.keys() ?? [])]
  }

  resources(): readonly ConfigResource[] {
    const resources: ConfigResource[] = []
    for (const [type, names] of this.#byType) for (const name of names.keys()) resources.push({ type, name })
    return resources
  }

  replayConfig({ resourceType: type, resourceName, name, value }: MetadataRecordValues['ConfigRecord']): void {
    if (!resourceTypes.includes(type)) throw new Error(`ConfigRecord for a resource of unknown type ${type}`)
    const config = this.#touch(type, resourceName)
    if (value === null) config.delete(name)
    else config.set(name, value)
    if (config.size === 0) this.#byType.get(type)?.delete(resourceName)
    else entryOf(this.#byType, type, () => new Map()).set(resourceName, config)
  }

  /** Deletes the configuration of a deleted topic. */
  removeTopic(name: string): void {
    if (!this.#byType.get(ResourceType.TOPIC)?.has(name)) return
    this.#touch(ResourceType.TOPIC, name).clear()
    this.#byType.get(ResourceType.TOPIC)!.delete(name)
  }

  takeChanges(): readonly ConfigResource[] {
    const touched = this.#touched
    if (touched.size === 0) return []
    this.#touched = new Map()
    return [...touched.values()].map(({ resource }) => resource)
  }

  copyFrom(other: ConfigsImage): void {
    this.#byType.clear()
    for (const type of resourceTypes) {
      const names = other.resourceNames(type)
      if (names.length > 0) this.#byType.set(type, new Map(names.map(name => [name, other.of(type, name)])))
    }
  }

  #touch(type: number, name: string): Map<string, string> {
    const key = `${type}:${name}`
    const touched = entryOf(this.#touched, key, () => ({
      resource: { type, name },
      config: new Map(this.of(type, name)),
    }))
    return touched.config
  }
}
