/** Compares the offsets and options of groups. */
import { ErrorCode } from '#protocol/errors.js'
import { ListConfigResources } from '#protocol/messages/list-config-resources.js'
import { unique } from '../../../base/lists.js'
import { listGroups, offsetsOfGroups } from '../../../kafka-client/admin/group-list.js'
import type { Committed } from '../../../kafka-client/admin/group-offsets.js'
import { isToolGroup } from '../../../kafka-client/admin/tool-groups.js'
import { checked, hasCode } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { readLiveConfigs } from '../../transfer/compare/configs.js'
import { offsetsText, survey } from '../../transfer/compare/findings.js'
import type { SavedPartition } from '../../transfer/saved.js'
import { KINDS } from '../../transfer/source/options.js'
import type { Context } from './context.js'
import { optionDifferences, type TopicPair } from './topics.js'

const SHOWN_PARTITIONS_MAX = 3

/** The offsets of one group in one saved partition. */
interface Position {
  readonly name: string
  readonly log: SavedPartition
  readonly saved: number | undefined
  readonly live: number | undefined
}

export async function compareGroups(context: Context, pairs: readonly TopicPair[]): Promise<void> {
  const { manifest, findings, isSuspect } = context
  const live = await survey(context, 'Some groups', async brokers =>
    offsetsOfGroups(brokers, await listGroups(brokers)),
  )
  const saved = new Map(manifest.groups.map(group => [group.id, group]))
  const all = unique([...saved.keys(), ...(live?.keys() ?? []), ...(await configuredGroups(context))])
  const ids = all.filter(id => !isToolGroup(id))
  const hasOptions = (id: string) => Object.keys(saved.get(id)?.options ?? {}).length > 0
  const options = await readLiveConfigs(context, 'group', ids, hasOptions)
  for (const [id, now] of options) {
    for (const text of optionDifferences(saved.get(id)?.options ?? {}, now)) {
      findings.add(isSuspect && !hasOptions(id) ? 'wrong' : 'changed', `Group '${id}': ${text}.`)
    }
  }
  const logs = new Map(
    pairs.flatMap(
      ({ saved }) =>
        saved?.partitions.map((log, partition) => [nameOf({ topic: saved.name, partition }), log] as const) ?? [],
    ),
  )
  // A share group's stored start offset trails its real progress. If its lag is 0, use the log end instead.
  const nextOffset = (one: Committed) =>
    one.lag === 0 ? Math.max(one.offset, logs.get(nameOf(one))?.endOffset ?? 0) : one.offset
  const byName = (offsets: readonly Committed[] = []) => new Map(offsets.map(one => [nameOf(one), nextOffset(one)]))
  for (const id of ids) {
    const [then, now] = [byName(saved.get(id)?.offsets), byName(live?.get(id))]
    const names = unique([...then.keys(), ...now.keys()]).filter(name => logs.has(name))
    const positions = names.map(name => ({ name, log: logs.get(name)!, saved: then.get(name), live: now.get(name) }))
    for (const position of positions) checkContinuation(context, id, position)
    reportMoves(
      context,
      id,
      positions.filter(one => one.saved !== one.live),
    )
  }
}

/** Lists the groups that have options, even if they do not exist. The list is empty before Kafka 4.1. */
async function configuredGroups({ client, findings }: Context): Promise<string[]> {
  const { resourceType } = KINDS.group
  try {
    const response = checked(await client.toAny(ListConfigResources, { resourceTypes: [resourceType] }), 'the list')
    return response.configResources.filter(one => one.resourceType === resourceType).map(one => one.resourceName)
  } catch (error) {
    if (!hasCode(error, ErrorCode.UNSUPPORTED_VERSION))
      findings.unreadable('Groups that have only configs', error, false)
    return []
  }
}

/** Checks that the backup has all records that the group would read next after a restore. */
function checkContinuation({ findings, isSuspect }: Context, id: string, { name, log, saved, live }: Position): void {
  if (saved !== undefined && saved > log.endOffset) {
    findings.add('wrong', `Group '${id}' has offset ${saved} in ${name}, but the saved log ends at ${log.endOffset}.`)
  }
  // Kafka Streams deletes records from a repartition topic only after committing an offset past them. So the backup
  // must have every record from the committed offset on, or from 0 if nothing was committed.
  const isPurged = name.startsWith(`${id}-`) && /-repartition-\d+$/.test(name)
  const next = saved ?? (isPurged ? 0 : log.startOffset)
  if (next >= log.startOffset) return
  const fact = `Group '${id}' would continue with ${offsetsText(next, log.startOffset)} of ${name}, which the backup lacks`
  // If the live group has not moved past these records either, they were deleted before it read them. That is not the
  // backup's fault.
  const hasMoved = live !== undefined && live > next
  if ((isPurged && saved !== undefined) || (hasMoved && isSuspect)) findings.add('wrong', `${fact}.`)
  else if (hasMoved) findings.add('unchecked', `${fact}. The cluster may have deleted them before the group read them.`)
}

function reportMoves({ findings }: Context, id: string, moved: readonly Position[]): void {
  if (moved.length === 0) return
  const shown = moved.slice(0, SHOWN_PARTITIONS_MAX)
  const texts = shown.map(
    ({ name, saved, live }) => `from ${saved ?? 'no offset'} to ${live ?? 'no offset'} in ${name}`,
  )
  const rest = moved.length > shown.length ? `, and in ${moved.length - shown.length} more` : ''
  findings.add('changed', `Group '${id}' has moved ${texts.join(', ')}${rest}.`)
}
