/** The parts of `ottla topics` for tiered topics. */

import { sum } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { configResource, withOptionHint } from '../../kafka-client/admin/configs.js'
import { leaderLogs } from '../../kafka-client/admin/leader-logs.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import {
  type RetentionLimits,
  savesSpace,
  type TopicTiering,
  TURN_OFF,
  tieredTopics,
  turnOn,
} from '../../kafka-client/admin/tier-options.js'
import { surveyTiers, type Tiers, type TierTotals } from '../../kafka-client/admin/tiers.js'
import { expectNotInternal } from '../../kafka-client/admin/topics.js'
import { EARLIEST } from '../../kafka-client/offsets.js'
import { getTopics, nameOf, type Topic } from '../../kafka-client/partitions.js'
import type { AdminSession } from './session.js'
import { type Columns, counted, durationText, sizeText } from './table.js'

export interface TierFlags {
  /** True for --tiered, and false for --no-tiered. */
  readonly tiered?: boolean
  readonly localRetention?: readonly string[]
  readonly dryRun?: boolean
}

const POLL_MS = 50

/** Reads the local and remote state of each partition of the tiered topics. The keys are partition names. */
export async function readTiers(
  { client, terminal }: AdminSession,
  topics: readonly Topic[],
): Promise<Map<string, Tiers>> {
  const tiered = await tieredTopics(client, topics)
  const partitions = topics.flatMap(topic => (tiered.has(topic.name) ? topic.partitions : []))
  const survey = new Survey(client)
  const tiers = await surveyTiers(survey, partitions, await leaderLogs(survey, partitions))
  for (const gap of survey.gaps) terminal.note(gap)
  return tiers
}

export const SIZE_COLUMNS: Columns<{ readonly tiers?: TierTotals | undefined }> = {
  REMOTE: ({ tiers }) => knownSize(tiers?.remoteBytes),
  LOCAL: ({ tiers }) => knownSize(tiers?.localBytes),
  WAITING: ({ tiers }) => knownSize(tiers?.waitingBytes),
}

function knownSize(bytes: number | null | undefined): string | null {
  return typeof bytes === 'number' ? sizeText(bytes) : null
}

/** Describes the late and failed uploads of a topic. */
export function uploadProblems({ failure, waitingMs }: TierTotals): string[] {
  const isLate = waitingMs !== null && waitingMs >= 60_000
  return [
    ...(isLate ? [`The oldest segment has waited ${durationText(waitingMs)} for its upload.`] : []),
    ...(failure === null ? [] : [`The last upload or deletion has failed: ${failure}`]),
  ]
}

/** `ottla topics alter` with --tiered, --no-tiered or --local-retention. */
export async function alterTiering(session: AdminSession, flags: TierFlags, name: string): Promise<void> {
  const { client } = session
  const topics = await getTopics(client, [name])
  expectNotInternal(topics)
  const isTiered = (await tieredTopics(client, topics)).has(name)
  const tiered = flags.tiered !== false
  const result = { topic: name, tiered }
  const resource = configResource(client, 'topic', name)
  const changes = tiered ? turnOn(flags.localRetention ?? [], isTiered) : TURN_OFF
  const change = (validateOnly: boolean) =>
    resource.change(changes, validateOnly).catch(error => {
      throw withOptionHint(error, changes)
    })
  await change(true)
  if (!tiered && !(await session.confirm(await describeLoss(session, topics[0]!), result, []))) return
  if (tiered && flags.dryRun && !(await session.confirm(`tier ${name}`, result, []))) return
  await change(false)
  // Wait until the change is visible, because a broker may still describe the old options for a moment.
  await poll(client.timeoutMs, POLL_MS, async () => {
    const entries = await resource.read()
    return changes.every(one => one.value === null || entries.some(e => e.name === one.name && e.value === one.value))
  })
  await session.show(result, [tiered ? await tieringText(session, name) : `Topic ${name} is not tiered.`])
}

async function describeLoss(session: AdminSession, topic: Topic): Promise<string> {
  const { client } = session
  const starts = await new Survey(client).offsets(topic.partitions, EARLIEST)
  const tiers = await readTiers(session, [topic])
  const counts = topic.partitions
    .map(nameOf)
    .map(name => Math.max(0, (tiers.get(name)?.localStart ?? Number.NaN) - (starts.get(name) ?? Number.NaN)))
  const records = Number.isNaN(sum(counts)) ? 'all records' : counted(sum(counts), 'record')
  return `turn tiering off for ${topic.name}, which deletes ${records} that only the object store has`
}

/** Describes a tiered topic's local and total retention. Users easily forget that the total retention still applies. */
export async function tieringText({ client }: AdminSession, name: string): Promise<string> {
  const tiering = (await tieredTopics(client, [{ name }])).get(name)
  return `Topic ${name} is tiered.${tiering === undefined ? '' : retentionSentences(tiering)}`
}

function retentionSentences(tiering: TopicTiering): string {
  const both = ` Local retention: ${retentionText(tiering.local)}. Total retention: ${retentionText(tiering.total)}.`
  return savesSpace(tiering) ? both : `${both} To save disk space, set a shorter --local-retention.`
}

function retentionText({ ms, bytes }: RetentionLimits): string {
  const time = ms === null ? [] : [durationText(ms)]
  return [...time, ...(bytes === null ? [] : [`${sizeText(bytes)} for each partition`])].join(' or ') || 'unlimited'
}
