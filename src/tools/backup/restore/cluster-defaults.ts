/**
 * Restores the dynamic defaults of the cluster. A restore never edits the nodes' configuration files, so it only
 * reports where they differ from those of the old brokers.
 */

import type { BrokerConfig } from '../../../config/broker-config.js'
import { type ConfigMap, EMPTY_CONFIG } from '../../../config/layers.js'
import { type BrokerOptionName, brokerSynonyms, findOption } from '../../../config/options.js'
import { MIN_ISR } from '../../../config/replica-defaults.js'
import { parseValue } from '../../../config/values.js'
import { brokerDefaultNames } from '../../transfer/broker-defaults.js'
import type { BackupManifest } from '../format/manifest.js'

/** Applies the backup's cluster-wide dynamic defaults to a node's config. Also returns notes for the user. */
export function restoreDefaults(manifest: BackupManifest, node: BrokerConfig): [BrokerConfig, notes: string[]] {
  const { cluster = {}, node: ofFiles = {} } = manifest.brokerOptions ?? {}
  const inheritedMinIsr = manifest.topics.find(({ inherited }) => MIN_ISR in inherited)?.inherited[MIN_ISR]
  const names = brokerDefaultNames()
  const isGiven = (name: string): boolean => brokerSynonyms(name).some(one => node.staticConfig.has(one))
  const wanted = new Map(
    Object.entries(cluster).filter(([name, text]) => names.has(name) && (!isGiven(name) || hasValue(node, name, text))),
  )
  // Set min.insync.replicas cluster-wide, even if the old brokers set it individually. The eligible leader replicas
  // feature (KIP-966) requires one value for all brokers.
  const minIsr = Number(
    isGiven(MIN_ISR) ? node.get(MIN_ISR) : (cluster[MIN_ISR] ?? ofFiles[MIN_ISR] ?? inheritedMinIsr),
  )
  wanted.delete(MIN_ISR)
  if (minIsr > 1) wanted.set(MIN_ISR, String(minIsr))
  const { config } = node.withDynamic(wanted, EMPTY_CONFIG)
  const lost = new Map(
    Object.entries({ ...cluster, ...ofFiles }).filter(([name, text]) => !hasValue(config, name, text)),
  )
  const notes: string[] = []
  if (config.clusterConfig.size > 0) {
    notes.push(
      `these defaults of the cluster win over the files of the nodes: ${listed(config.clusterConfig)}. ` +
        'To change them, use `ottla configs set --cluster`',
    )
  }
  if (lost.size > 0) notes.push(`the new nodes lack these configs of the old brokers: ${listed(lost)}`)
  if (manifest.brokerOptions === undefined) {
    const ofTopics = inheritedMinIsr === undefined ? `${MIN_ISR}, ` : ''
    notes.push(
      `the backup lacks the configs of the old brokers, such as ${ofTopics}default.replication.factor and ` +
        'offsets.retention.minutes. Give them to the new nodes before their first start',
    )
  }
  return [config, notes]
}

function hasValue(config: BrokerConfig, name: string, text: string): boolean {
  const option = findOption('broker', name)
  const parsed = option === null ? null : parseValue(name, option, text)
  return parsed?.ok === true && String(parsed.value) === String(config.get(name as BrokerOptionName))
}

function listed(options: ConfigMap): string {
  return [...options].map(([name, value]) => `${name}=${value}`).join(', ')
}
