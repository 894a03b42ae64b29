import type { BrokerConfig } from '../config/broker-config.js'
import { ResourceType } from '../metadata/image.js'
import type { MetadataRecord } from '../metadata/record.js'

/** Applies this node's dynamic options from stored metadata records to `config`. Returns null if there are none. */
export function withStoredOptions(config: BrokerConfig, records: Iterable<MetadataRecord>): BrokerConfig | null {
  const own = new Map<string, string>()
  for (const { type, value: record } of records) {
    if (type !== 'ConfigRecord' || record.resourceType !== ResourceType.BROKER) continue
    if (record.resourceName !== String(config.node.nodeId)) continue
    if (record.value === null) own.delete(record.name)
    else own.set(record.name, record.value)
  }
  return own.size === 0 ? null : config.withDynamic(new Map(), own).config
}
