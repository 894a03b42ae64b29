/**
 * Decides whether two clusters are the same. Different ids prove that they are not. Equal ids prove nothing: images
 * have a default id, and a wiped node is formatted with its old id again. So we also compare the history:
 *
 * 1. The founding time, which is the timestamp of the first metadata record. Only Ottla reports it, to every user.
 * 2. Topic ids are random, so one shared id proves a shared history. Different ids of ordinary topics prove nothing,
 *    because users delete their topics and create them again.
 * 3. `__consumer_offsets` lasts as long as its cluster. A cluster that has lost it, and all known topics, is a new one.
 *
 * Without such evidence the verdict is 'unknown', and the tools trust the equal ids.
 */
import { ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { FOUNDING_TAG } from '#protocol/ottla/founding-tag.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { OFFSETS_TOPIC } from '../controller/internal-topics.js'
import { addressText } from '../runtime/host-addresses.js'
import type { Client, ClusterMetadata } from './client.js'
import type { Transport } from './transport.js'

/** What a tool stores beside the cluster id to recognize a cluster later. An absent field is unknown. */
export interface ClusterTraits {
  readonly foundedMs?: number
  /** The id of `__consumer_offsets`, or null if that topic does not exist. */
  readonly offsetsTopicId?: string | null
}

export interface ClusterIdentity {
  readonly clusterId: string | null
  readonly traits: ClusterTraits
  /** The ids of some topics of the cluster. */
  readonly topicIds?: readonly string[]
  /** A time at which the cluster existed, by the clock of a tool. */
  readonly existedMs?: number
  /** True if the cluster is known to have had `__consumer_offsets`, although `traits` may lack its id. */
  readonly hadOffsetsTopic?: boolean
}

export function compareClusters(earlier: ClusterIdentity, later: ClusterIdentity): 'same' | 'other' | 'unknown' {
  if ((earlier.clusterId ?? '') !== (later.clusterId ?? '')) return 'other'
  const { traits: before, topicIds = [], existedMs = Infinity } = earlier
  const { foundedMs, offsetsTopicId } = later.traits
  if (before.foundedMs !== undefined && foundedMs !== undefined)
    return before.foundedMs === foundedMs ? 'same' : 'other'

  const laterIds = new Set(later.topicIds)
  if (topicIds.some(id => laterIds.has(id))) return 'same'
  if (before.offsetsTopicId && offsetsTopicId !== undefined) {
    return before.offsetsTopicId === offsetsTopicId ? 'same' : 'other'
  }

  // The traits decide nothing. The remaining signs are weaker, for example because they compare two clocks. So they
  // count only if the cluster had topics, which are all gone.
  const isYounger = foundedMs !== undefined && foundedMs > existedMs
  const hasLostOffsets = earlier.hadOffsetsTopic && offsetsTopicId === null
  return topicIds.length > 0 && (isYounger || hasLostOffsets) ? 'other' : 'unknown'
}

export function isOtherCluster(earlier: ClusterIdentity, later: ClusterIdentity): boolean {
  return compareClusters(earlier, later) === 'other'
}

/** Names a cluster in a message that contrasts it with the cluster `known`. */
export function nameOtherCluster(known: Pick<ClusterIdentity, 'clusterId'>, { clusterId }: ClusterIdentity): string {
  return clusterId === known.clusterId ? `${clusterId} with another history` : String(clusterId)
}

/** Reads the metadata of some or all topics, with the field that `identityOf` needs. */
export function readIdentifyingMetadata(client: Client, names: readonly string[] | null): Promise<ClusterMetadata> {
  return client.metadata(names, FOUNDING_TAG.request)
}

export function identityOf(metadata: ClusterMetadata): ClusterIdentity {
  const foundedMs = FOUNDING_TAG.read(metadata)
  const offsets = metadata.topics.find(({ name }) => name === OFFSETS_TOPIC)
  // A broker that lists no brokers has not loaded its metadata yet.
  const lacksOffsets = offsets?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && metadata.brokers.length > 0
  return {
    clusterId: metadata.clusterId,
    traits: {
      ...(foundedMs !== null && { foundedMs }),
      ...(lacksOffsets && { offsetsTopicId: null }),
      ...(offsets && offsets.topicId !== ZERO_UUID && { offsetsTopicId: offsets.topicId }),
    },
    topicIds: metadata.topics.map(({ topicId }) => topicId).filter(id => id !== ZERO_UUID),
  }
}

/** Reads all evidence that the user may see. It needs no permission, and creates nothing. */
export async function readIdentity(client: Client): Promise<ClusterIdentity> {
  const all = await readIdentifyingMetadata(client, null)
  const identity = identityOf(all)
  const lacksTopicIds = all.topics.length > 0 && identity.topicIds!.length === 0
  if (lacksTopicIds || identity.traits.foundedMs !== undefined || identity.traits.offsetsTopicId) return identity

  // A list omits the topics that ACLs hide. Only a request by name tells a hidden topic from an absent one.
  const { topics } = await client.metadata([OFFSETS_TOPIC])
  return identityOf({ ...all, topics: [...all.topics, ...topics] })
}

/**
 * Resolves with the identity of the client's cluster if that is not the cluster `known`, and otherwise with null.
 * It usually takes one small request, or none if the caller has just `seen` the cluster.
 */
export async function findOtherCluster(
  client: Client,
  known: ClusterIdentity,
  seen?: ClusterIdentity,
): Promise<ClusterIdentity | null> {
  const { foundedMs, offsetsTopicId } = known.traits
  const names = foundedMs === undefined && offsetsTopicId ? [OFFSETS_TOPIC] : []
  const first = seen ?? identityOf(await readIdentifyingMetadata(client, names))
  const verdict = compareClusters(known, first)
  if (verdict === 'same' || (verdict === 'unknown' && !offsetsTopicId)) return null
  if (first.clusterId !== known.clusterId) return first

  const whole = await readIdentity(client)
  return isOtherCluster(known, whole) ? whole : null
}

/** Whether two clients reach one running cluster, possibly through different listeners and as different users. */
export async function reachOneCluster(first: Client, second: Client): Promise<boolean> {
  if ((await first.metadata([])).clusterId !== (await second.metadata([])).clusterId) return false

  const one = await readIdentifyingMetadata(first, null)
  const other = await readIdentifyingMetadata(second, null)
  // Both clients send their requests to the advertised addresses, wherever they have bootstrapped.
  const addresses = new Set(one.brokers.map(addressText))
  if (other.brokers.some(broker => addresses.has(addressText(broker)))) return true
  if (compareClusters(identityOf(one), identityOf(other)) !== 'same') return false

  // A cluster that was started on a copy of the other's disks shares its history, but not its later changes.
  return !(await lacksTopicOf(first, one, other)) && !(await lacksTopicOf(second, other, one))
}

/** Whether the client's cluster, which has listed `own`, certainly lacks a topic that `other` lists. */
async function lacksTopicOf(client: Client, own: ClusterMetadata, other: ClusterMetadata): Promise<boolean> {
  const listed = new Map(own.topics.map(one => [one.name, one.topicId]))
  const unlisted = new Map(
    other.topics.filter(one => listed.get(one.name) !== one.topicId).map(one => [one.name!, one.topicId]),
  )
  const { topics } = await client.metadata([...unlisted.keys()])
  return topics.some(
    one => one.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED && one.topicId !== unlisted.get(one.name!),
  )
}

/** Returns a text that stays the same for one cluster. It tells Ottla clusters apart even if they have the same id. */
export async function readClusterName(transport: Transport): Promise<string> {
  const request = { topics: [], allowAutoTopicCreation: false, ...FOUNDING_TAG.request }
  const { clusterId, traits } = identityOf(await transport.toAny(Metadata, request))
  return [clusterId ?? 'unknown', traits.foundedMs ?? []].flat().join('@')
}
