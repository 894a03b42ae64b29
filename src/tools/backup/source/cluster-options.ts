/**
 * Reads the options of brokers, groups and client metrics subscriptions. Users of hosted clusters often lack
 * DescribeConfigs on the cluster, so that refusal is only a note and does not fail the backup.
 */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { sortedBy, unique } from '../../../base/lists.js'
import { type ConfigEntry, configResource, SECRET_NAME } from '../../../kafka-client/admin/configs.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, isTemporary } from '../../../kafka-client/failure.js'
import { brokerDefaultNames, STATE_OPTIONS } from '../../transfer/broker-defaults.js'
import type { Report } from '../../transfer/report.js'
import type { SavedGroup } from '../../transfer/saved.js'
import { type Listing, listConfigResources, readOptions } from '../../transfer/source/options.js'
import type { BackupManifest, SavedBrokerOptions } from '../format/manifest.js'

/**
 * Reads the options of brokers, groups and client metrics subscriptions. Pass null for `groups` to skip groups.
 * Otherwise the result includes every group that has offsets or options.
 */
export async function readClusterOptions(
  client: Client,
  groups: readonly SavedGroup[] | null,
  previous: BackupManifest | null,
  report: Report,
): Promise<Pick<BackupManifest, 'groups' | 'brokerOptions' | 'clientMetrics'>> {
  const listing = await listResources(client, report)
  const brokerOptions = await readBrokerOptions(client, report)
  const { found, refusals } = await readOptions(client, 'subscription', listing.subscriptions)
  for (const sentence of refusals.values()) report.problem('configs-not-copied', sentence)
  return {
    groups: groups === null ? [] : await addGroupOptions(client, groups, listing, previous?.groups ?? [], report),
    ...(brokerOptions && { brokerOptions }),
    clientMetrics: Object.fromEntries([...found].map(([name, { options }]) => [name, options])),
  }
}

function listResources(client: Client, report: Report): Promise<Listing> {
  return listConfigResources(client).catch(error => {
    reportUnread('client metrics, and of groups that do not exist,', error, report)
    return { groups: null, subscriptions: [] }
  })
}

async function readBrokerOptions(client: Client, report: Report): Promise<SavedBrokerOptions | null> {
  const toValues = (entries: readonly ConfigEntry[]) =>
    Object.fromEntries(
      entries.flatMap(({ name, value }) => (value === null || SECRET_NAME.test(name) ? [] : [[name, value]])),
    )
  const names = brokerDefaultNames()
  let attempts = 0
  try {
    return await client.retrying(async () => {
      const brokers = sortedBy((await client.metadata([])).brokers, ({ nodeId }) => nodeId)
      const { nodeId = -1 } = brokers[attempts++ % brokers.length] ?? {}
      const node = await configResource(client, 'broker', String(nodeId)).read()
      const cluster = await configResource(client, 'cluster', '').read()
      return {
        cluster: toValues(cluster.filter(({ name, source }) => source === 'cluster' && !STATE_OPTIONS.includes(name))),
        node: toValues(node.filter(({ name, source }) => names.has(name) && ['file', 'broker'].includes(source))),
      }
    })
  } catch (error) {
    reportUnread('the brokers', error, report)
    return null
  }
}

function reportUnread(subject: string, error: unknown, report: Report): void {
  if (!(error instanceof Failure) || error.code === ErrorCode.NONE) throw error
  const sentence = `The options of ${subject} cannot be read: ${errorName(error.code)}.`
  if (isTemporary(error)) report.problem('configs-not-copied', sentence)
  else report.noteStanding(sentence)
}

/**
 * Attaches each group's options, and adds an entry for any other group name that has options. Options can be set for
 * any name, even for a classic group or one that does not exist yet.
 */
async function addGroupOptions(
  client: Client,
  groups: readonly SavedGroup[],
  listing: Listing,
  previous: readonly SavedGroup[],
  report: Report,
): Promise<SavedGroup[]> {
  const hasOptions = ({ options }: SavedGroup): boolean => Object.keys(options).length > 0
  const before = new Map(previous.filter(hasOptions).map(({ id, options }) => [id, options]))
  const byId = new Map(groups.map(group => [group.id, group]))
  const modern = groups.filter(({ type, offsets }) => type !== 'classic' && offsets.length > 0).map(({ id }) => id)
  const expected = new Set(listing.groups ?? [...modern, ...before.keys()])
  const asked = unique([...expected, ...(listing.groups === null ? byId.keys() : [])])
  const { found, refusals } = await readOptions(client, 'group', asked)
  for (const [id, sentence] of refusals) {
    if (expected.has(id)) report.problem('configs-not-copied', sentence, { group: id })
    else report.noteStanding('Some classic or unused groups may have options that this user may not read.')
  }
  const all = unique([...byId.keys(), ...asked]).map(id => ({
    ...(byId.get(id) ?? { id, type: 'classic', offsets: [] }),
    options: (refusals.has(id) ? before.get(id) : found.get(id)?.options) ?? {},
  }))
  return sortedBy(all, ({ id }) => id).filter(group => group.offsets.length > 0 || hasOptions(group))
}
