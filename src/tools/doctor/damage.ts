/** The doctor's findings about damaged replicas, repairs and clock skew. Commands such as `scrub` reuse the texts. */

import { LOSS_TAG, type OffsetRange, type ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { groupBy, sortedBy, sum, unique } from '../../base/lists.js'
import type { ConfigMap } from '../../config/layers.js'
import { shellWord } from '../../kafka-client/failure.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import { WIPED_OPTION } from '../../metadata/registration/wipe-features.js'
import { addRange } from '../../repair/offset-ranges.js'
import { abridged, counted, durationText, nodesText, sentence } from '../../runtime/text.js'
import { CheckSkipped, type Examined, type Finding, firstFew, newError, newWarning } from './finding.js'

export type Damage = ScrubStatus['damaged'][number] & { readonly node: number }
export type Repair = ScrubStatus['repairs'][number] & { readonly node: number }

/** The doctor reports a finished repair for this long, because it may point to a failing disk. */
const RECENT_MS = 24 * 3_600_000
/** It reports lost records for longer, so that a loss on a weekend or a holiday is seen. */
const LOSS_MS = 7 * RECENT_MS
/** The default of `clock.skew.max.ms`. */
const SKEW_MS_MAX = 60_000

/** Reports damage, repairs and clock skew. `all` has each broker's status, or null for Kafka. */
export function examineIntegrity(all: ReadonlyMap<number, ScrubStatus | null>, nowMs: number): Examined {
  const statuses = [...all].flatMap(([node, status]) => (status === null ? [] : { node, ...status }))
  if (statuses.length === 0) throw new CheckSkipped('Apache Kafka does not report damage')
  const damaged = statuses.flatMap(({ node, damaged }) => damaged.map(one => ({ node, ...one })))
  const lost = [...groupBy(damaged.filter(isLost), nameOf).values()]
  const findings = [
    ...firstFew(lost).map(lossFinding),
    ...statuses.flatMap(status => [...brokerFindings(status.node, status, nowMs)]),
  ]

  const oldestPassMs = Math.min(...statuses.map(({ lastPassMs }) => lastPassMs))
  const others = [...all.keys()].filter(node => all.get(node) === null)
  const details = [
    counted(sum(statuses.map(({ damagedCount }) => damagedCount)), 'damaged replica'),
    counted(sum(statuses.map(({ repairCount }) => repairCount)), 'repair'),
    oldestPassMs < 0 ? 'no full scrub yet' : `last full scrub ${durationText(Math.max(0, nowMs - oldestPassMs))} ago`,
    ...(others.length > 0 ? [`${nodesText(others)} cannot scrub`] : []),
  ]
  return { detail: details.join(', '), findings }
}

/** Reports the wipe that the controller has recorded in the configs of a broker. */
export function wipeFindings(broker: ConfigMap, nowMs: number): Finding[] {
  const wipedMs = Number(broker.get(WIPED_OPTION))
  if (Number.isNaN(wipedMs)) return []
  const finding = newWarning('brokers-wiped', {
    problem:
      `All brokers started without their data ${durationText(Math.max(0, nowMs - wipedMs))} ago. The topics went on ` +
      'without their earlier records and consumer group offsets.',
    fix:
      'If the volumes were only not mounted, stop all brokers, and start them with those volumes. The old records ' +
      'then return, and the newer ones stay in the present directories. Otherwise restore a backup.',
    alternative: {
      text: 'To accept the loss and end this finding:',
      commands: [`ottla configs unset --cluster ${WIPED_OPTION}`],
      needs: 'controller',
    },
  })
  return [finding]
}

function isLost({ missing }: Pick<Damage, 'missing'>): boolean {
  return missing.length > 0
}

/** Reports the lost records of one partition, given its damaged `replicas`. */
function lossFinding(replicas: readonly Damage[]): Finding {
  const first = replicas[0]!
  const offsets = offsetsText(mergeRanges(replicas.flatMap(({ missing }) => missing)), 5)
  const unreachable = unique(replicas.flatMap(one => one.unreachable))
  const problem =
    `Records of ${nameOf(first)} are damaged, and no replica${unreachable.length > 0 ? ' that responds' : ''} has ` +
    `${offsets} intact. Consumers stop there. Node ${first.node} says: ${sentence(first.reason)}`
  const stopsReadsOf = [nameOf(first)]
  if (unreachable.length > 0) {
    const fix = `Bring ${nodesText(unreachable)} back, where the records may be intact. The repair then goes on by itself.`
    return newError('records-damaged', { problem, fix, stopsReadsOf })
  }
  return newError('records-damaged', {
    problem,
    fix: `If you have a copy of the damaged file, stop node ${first.node}, put the file back, and start the node.`,
    alternative: {
      text: 'Otherwise give up only these records, so that consumers go on. The command asks first, keeps the damaged files, and offers to flip a bit if that may repair them:',
      commands: [giveUpCommand(first)],
    },
    stopsReadsOf,
  })
}

/** Reports the records without which a broker has gone on by itself. */
function skippedFinding(node: number, losses: ScrubStatus['repairs']): Finding {
  const lost = abridged(losses.map(one => `${nameOf(one)} (${offsetsText(one.givenUp, 3)})`))
  const [first] = losses
  const commits = losses.some(({ topic }) => topic === '__consumer_offsets')
    ? ' Groups have lost committed offsets, and may skip or repeat records: set them with `ottla groups reset-offsets`.'
    : ''
  return newWarning('records-lost', {
    problem: `Node ${node} has lost records of ${lost}. It says of ${nameOf(first!)}: ${sentence(first!.reason)}`,
    fix:
      `If you have a copy of the lost \`.log\` files, stop node ${node}, put them into the partition's folder, ` +
      `and start the node. Otherwise restore a backup, or produce the records again.${commits} ` +
      'Find out what removed the files.',
  })
}

function* brokerFindings(node: number, status: ScrubStatus, nowMs: number): Generator<Finding> {
  const waiting = status.damaged.filter(({ obstacle }) => obstacle !== '')
  if (waiting.length > 0) {
    yield newWarning('replica-damaged', {
      problem: `Node ${node} has damage in ${causeText(waiting)} ${obstacleText(waiting[0]!)}`,
      fix: 'Remove that cause, and the repair goes on by itself. Keep the other replicas running meanwhile.',
    })
  }
  const repairing = status.damaged.filter(one => !isLost(one) && one.obstacle === '')
  if (repairing.length > 0) {
    yield newWarning('replica-damaged', {
      problem: `Node ${node} is repairing ${causeText(repairing)}`,
      fix: 'It copies the damaged records from other replicas, so keep those running. To wait for the result, run:',
      commands: ['ottla cluster scrub'],
    })
  }
  const losses = status.repairs.filter(one => LOSS_TAG.isIn(one) && nowMs - one.timeMs < LOSS_MS).reverse()
  if (losses.length > 0) yield skippedFinding(node, losses)
  const recent = status.repairs.filter(one => !LOSS_TAG.isIn(one) && nowMs - one.timeMs < RECENT_MS).reverse()
  if (recent.length > 0) {
    yield newWarning('replica-repaired', {
      problem: `In the last 24 hours, node ${node} has repaired ${causeText(recent)}`,
      fix:
        'Its disk or memory may be failing, or another program may change its files. Check the kernel log and the ' +
        'clean-up jobs of that machine, and replace the disk if this recurs. To look for more damage, run:',
      commands: ['ottla cluster scrub'],
    })
  }
  const { clockSkewMs, isExpirySuspended } = status
  const isSkewed = Math.abs(clockSkewMs) > SKEW_MS_MAX
  if (isSkewed || isExpirySuspended) {
    const skew = `${durationText(Math.abs(clockSkewMs))} ${clockSkewMs > 0 ? 'ahead of' : 'behind'} the other brokers`
    const effect = isExpirySuspended ? ' The broker deletes and expires nothing by time, so its logs grow.' : ''
    yield newWarning('clock-skew', {
      problem: `The clock of node ${node} is ${isSkewed ? skew : 'not confirmed by other brokers'}.${effect}`,
      fix: 'Synchronize the clocks of all nodes with NTP, and start the brokers that are down.',
    })
  }
}

function causeText(replicas: readonly (TopicPartition & { readonly reason: string })[]): string {
  const [first] = replicas
  return `${abridged(unique(replicas.map(nameOf)))}. It says of ${nameOf(first!)}: ${sentence(first!.reason)}`
}

export function obstacleText({ obstacle }: Pick<Damage, 'obstacle'>): string {
  return `The repair waits, because ${sentence(obstacle)}`
}

export function giveUpCommand({ topic, partition }: TopicPartition): string {
  return `ottla cluster give-up-damaged --topic ${shellWord(topic)} --partition ${partition}`
}

/** Names the first and the last offset of each range: 'offsets 5-9, 20, 30 and later'. */
export function offsetsText(ranges: readonly OffsetRange[], shownMax = Infinity): string {
  const texts = ranges.map(({ fromOffset, toOffset }) => {
    if (toOffset === Infinity) return `${fromOffset} and later`
    return toOffset === fromOffset + 1 ? `${fromOffset}` : `${fromOffset}-${toOffset - 1}`
  })
  const count = sum(ranges.map(({ fromOffset, toOffset }) => toOffset - fromOffset))
  return `${count === 1 ? 'offset' : 'offsets'} ${abridged(texts, shownMax)}`
}

/** Sorts ranges, and joins those that overlap or touch. */
export function mergeRanges(ranges: readonly OffsetRange[]): OffsetRange[] {
  const merged: OffsetRange[] = []
  for (const range of sortedBy(ranges, ({ fromOffset }) => fromOffset)) addRange(merged, range)
  return merged
}
