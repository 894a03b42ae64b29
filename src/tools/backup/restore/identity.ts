/**
 * Gives two restores of one backup different ids. Tiered storage finds objects by topic id, so two clusters with the
 * same ids and the same bucket would delete each other's records.
 *
 * The machines of one restore must agree on the ids without communicating. So the ids are a hash of their shared
 * inputs: the label, the plan and the controller addresses. If two restores have identical inputs, we can detect the
 * clash only by finding tiered objects that the first cluster has uploaded.
 */
import { createHash } from 'node:crypto'
import { mapConcurrently } from '../../../base/concurrency.js'
import { uuidOfHash } from '../../../base/hashes.js'
import { unique } from '../../../base/lists.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { tieringSettingsOf } from '../../../config/tiering/tiering-settings.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { openStore } from '../../../object-store/open-store.js'
import type { Random } from '../../../runtime/ports.js'
import type { RestoredTopic, RestorePlan } from './plan-types.js'

/**
 * Returns the controller addresses to hash into the new ids, so that two restored clusters do not share tiered
 * objects. Without tiered storage it returns none, so the nodes' configs may spell the addresses differently.
 */
export function controllerAddresses(config: BrokerConfig): string[] {
  if (tieringSettingsOf(config) === null) return []
  const { quorumVoters, quorumBootstrapServers } = config.node
  const controllers = quorumVoters.length > 0 ? quorumVoters : quorumBootstrapServers
  return unique(controllers.map(({ host, port }) => `${host.toLowerCase()}:${port}`)).sort()
}

/** Rejects if tiered storage already has objects with the plan's topic ids. Returns notes for the user. */
export async function checkLabelIsNew(plan: RestorePlan, config: BrokerConfig, signal?: AbortSignal) {
  const settings = tieringSettingsOf(config)
  if (settings === null) return []
  const notes = [
    `all nodes must name the same controllers (${controllerAddresses(config).join(', ')}). With these addresses, ` +
      'never use this --label again for another cluster: it would delete the tiered objects of this one',
  ]
  let store: ObjectStore | undefined
  let used: RestoredTopic | undefined
  try {
    store = await openStore(settings.location)
    used = plan.topics[(await mapConcurrently(plan.topics, topic => hasObjects(store!, topic, signal))).indexOf(true)]
  } catch (error) {
    // Only warn, because a restore may run without the credentials for tiered storage.
    signal?.throwIfAborted()
    notes.push(`tiered storage cannot be checked for an earlier restore with this label: ${(error as Error).message}`)
  } finally {
    store?.close()
  }
  if (used === undefined) return notes
  throw new Failure(
    `${store!.url} already has objects of topic '${used.name}' from a restore with this label, and two such clusters ` +
      "would delete each other's records. Use a new --label on all machines. To add this node to that cluster, " +
      'start it with empty directories instead',
  )
}

async function hasObjects(store: ObjectStore, { name, id }: RestoredTopic, signal?: AbortSignal): Promise<boolean> {
  for await (const page of store.list(`${name}-${id}/`, signal)) if (page.length > 0) return true
  return false
}

/** A deterministic source of numbers and UUIDs: the same seed gives the same values on every machine. */
export function seededRandom(seed: string): Random {
  let count = 0
  const next = (): Buffer => createHash('sha256').update(`${count++} ${seed}`).digest()
  return { below: bound => next().readUIntBE(0, 6) % bound, uuid: () => uuidOfHash(next()) }
}
