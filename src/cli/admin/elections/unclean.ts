/** `ottla cluster elect-leaders --unclean`: states what would be lost, and then elects. */

import { groupBy, unique } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { REMOTE_METADATA_TOPIC } from '../../../config/tiering/tiering-settings.js'
import { topicConfigs } from '../../../kafka-client/admin/configs.js'
import { listGroups, offsetsOfGroups } from '../../../kafka-client/admin/group-list.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { isToolGroup } from '../../../kafka-client/admin/tool-groups.js'
import { healthOf } from '../../../kafka-client/admin/topics.js'
import { electSurvivors, examineLeaderless, type Leaderless } from '../../../kafka-client/admin/unclean-election.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, Failure, shellWord } from '../../../kafka-client/failure.js'
import { choosePartitions, findTopics, nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { abridged } from '../../../runtime/text.js'
import type { AdminSession } from '../session.js'
import { counted, instantText } from '../table.js'
import type { ElectionOptions } from './commands.js'

interface Loss extends Leaderless {
  /** The node that will become the leader. `end` is its log end offset. */
  readonly leader: number | null
  readonly end: number | null
  /** The groups whose committed offset is beyond the end of the new leader's log. */
  readonly groups: readonly { readonly group: string; readonly offset: number }[]
  /** A lower bound on the lost offsets: the distance from `end` to the highest committed offset. */
  readonly lostAtLeast: number
}

const POLL_MS = 100
const INTERNAL_LOSSES: Readonly<Record<string, string>> = {
  __consumer_offsets: 'Its groups return to older offsets, and read records again.',
  __transaction_state: 'Its transactions return to older states, so some may hang or be only partly committed.',
  __share_group_state: 'Its share groups get records again that they have acknowledged.',
  [REMOTE_METADATA_TOPIC]: 'Tiered topics lose the remote segments that those records describe.',
}

export async function electUncleanLeaders(session: AdminSession, options: ElectionOptions, names: readonly string[]) {
  const { client } = session
  const examine = async (survey: Survey) => {
    const offline = (await choosePartitions(client, names, options.partition)).filter(({ leader }) => leader === null)
    return offline.length === 0 ? [] : examineLeaderless(survey, offline)
  }
  const survey = new Survey(client, client.timeoutMs)
  const leaderless = await examine(survey)
  if (leaderless.length === 0) return session.show([], ['All partitions have a leader.'])
  const losses = await estimateLosses(survey, leaderless)
  const lines = [...losses.flatMap(describeLoss), ...survey.gaps.map(gap => `Warning: ${gap}`)]
  const electable = losses.filter(({ leader }) => leader !== null)
  const hopeless = new Failure(`no replica runs for ${counted(losses.length - electable.length, 'partition')}`)
  if (electable.length === 0) {
    await session.show(losses, lines)
    throw hopeless
  }
  const action = `elect ${counted(electable.length, 'leader')} out of sync, which loses records for good`
  if (!(await session.confirm(action, losses, lines))) return
  const current = new Map((await examine(new Survey(client, client.timeoutMs))).map(one => [nameOf(one), one]))
  const same = (one: Leaderless) =>
    JSON.stringify(one.survivors) === JSON.stringify(current.get(nameOf(one))?.survivors)
  const changed = electable.find(one => !same(one))
  if (changed) throw new Failure(`nothing was changed: the replicas of ${nameOf(changed)} have changed meanwhile`)
  const failures = await electSurvivors(
    client,
    electable.map(one => current.get(nameOf(one))!),
  )
  const leaders = await waitForLeaders(
    client,
    electable.filter(one => !failures.has(nameOf(one))),
  )
  const rows = losses.map(one => ({ ...one, elected: leaders.get(nameOf(one)) ?? null }))
  const results = rows.flatMap(one => (one.elected === null ? [] : resultOf(one, one.elected)))
  // With --yes, `confirm` has not printed the losses, so print them with the result.
  await session.show(rows, [...(options.yes ? lines : []), ...results])
  for (const [name, failure] of failures) checked(failure, name)
  if (electable.length < losses.length) throw hopeless
}

async function estimateLosses(survey: Survey, leaderless: readonly Leaderless[]): Promise<Loss[]> {
  const offsets = await offsetsOfGroups(survey, await listGroups(survey))
  const committed = groupBy(
    [...offsets].flatMap(([group, some]) => some.map(one => ({ ...one, group }))),
    nameOf,
  )
  return leaderless.map(one => {
    const { node: leader = null, end = null } = one.survivors[0] ?? {}
    const ahead = (committed.get(nameOf(one)) ?? []).filter(({ offset }) => end !== null && offset > end)
    const groups = ahead.map(({ group, offset }) => ({ group, offset }))
    return {
      ...one,
      leader,
      end,
      groups,
      lostAtLeast: groups.reduce((most, { offset }) => Math.max(most, offset - end!), 0),
    }
  })
}

function describeLoss(loss: Loss): string[] {
  const { survivors, complete, replicas, groups, lostAtLeast } = loss
  const [best, ...others] = survivors
  const back = complete.length > 0 ? complete : replicas.filter(node => !survivors.some(one => one.node === node))
  const nodes = `node ${back.join(' or ')}`
  const disk = back.some(node => survivors.some(one => one.node === node)) ? 'its previous disk' : 'its disk'
  const rescue =
    complete.length > 0 ? `Nothing is lost if ${nodes} returns with ${disk}.` : `A longer log may be on ${nodes}.`
  if (best === undefined) {
    const way = `If the records are gone for good, start ${nodes} with an empty disk and run this again, or delete the topic.`
    return [`${nameOf(loss)}: no replica runs, so none can be elected.`, `  ${rescue}`, `  ${way}`]
  }
  const { node, end, newestTimestamp } = best
  const since = newestTimestamp === null ? '' : ` Its newest record is from ${instantText(newestTimestamp)}.`
  const amount = lostAtLeast > 0 ? `at least ${lostAtLeast}` : 'the cluster does not know how many there are'
  const details = [
    ...others.map(one => `The log of node ${one.node} ends at ${one.end ?? 'an unknown offset'}.`),
    end === null ? 'All records that it lacks are lost.' : `All records from offset ${end} on are lost: ${amount}.`,
    ...groups.map(({ group, offset }) => `Group ${group} has committed offset ${offset}, so it has read lost records.`),
    ...(Object.hasOwn(INTERNAL_LOSSES, loss.topic) ? [INTERNAL_LOSSES[loss.topic]!] : []),
    ...(back.length > 0 ? [rescue] : []),
  ]
  const head = `${nameOf(loss)}: node ${node} would lead. Its log ends at ${end ?? 'an unknown offset'}.${since}`
  return [head, ...details.map(line => `  ${line}`)]
}

function resultOf(loss: Loss, elected: number): string[] {
  const { topic, partition, end, groups, leader } = loss
  const reset = (group: string) =>
    `ottla groups reset-offsets ${shellWord(group)} --topic ${topic} --partition ${partition} --to ${end}`
  const advice = groups
    .filter(({ group }) => !isToolGroup(group))
    .map(({ group }) => `  So that ${group} skips no new records, stop it and run: ${reset(group)}`)
  return [`Node ${elected} leads ${nameOf(loss)}.`, ...(elected === leader ? advice : [])]
}

/** Waits until the brokers know the new leaders. */
async function waitForLeaders(
  client: Client,
  partitions: readonly TopicPartition[],
): Promise<Map<string, number | null>> {
  const names = unique(partitions.map(({ topic }) => topic))
  let leaders = new Map<string, number | null>()
  const isKnown = await poll(client.timeoutMs, POLL_MS, async () => {
    const all = (await findTopics(client, names)).flatMap(topic => topic.partitions)
    const current = new Map(all.map(one => [nameOf(one), one.leader]))
    leaders = new Map(partitions.map(one => [nameOf(one), current.get(nameOf(one)) ?? null]))
    return [...leaders.values()].every(leader => leader !== null)
  })
  if (!isKnown) throw new Failure('the leaders are elected, but the brokers do not show all of them yet')
  return leaders
}

/** Warns of topics that have leaders, but too few running replicas for min.insync.replicas. */
export async function noteBlockedWrites(
  { client, terminal }: AdminSession,
  _options: unknown,
  names: readonly string[],
) {
  const running = new Set((await client.metadata([])).brokers.map(({ nodeId }) => nodeId))
  const topics = await findTopics(client, names.length > 0 ? names : null)
  const configs = await topicConfigs(client, topics, ['min.insync.replicas'])
  const blocked = topics
    .flatMap(({ partitions }) => partitions)
    .filter(one => healthOf({ ...one, isr: one.replicas.filter(id => running.has(id)) }, configs) === 'under-min-isr')
  if (blocked.length === 0) return
  terminal.note(`Fewer replicas run than min.insync.replicas for ${abridged(unique(blocked.map(one => one.topic)))}.`)
  terminal.note('Writes with acks=all fail there. Groups, transactions and new schemas need such writes too.')
  terminal.note('Replace the lost nodes. To write with fewer copies until then, run the commands of `ottla doctor`.')
}
