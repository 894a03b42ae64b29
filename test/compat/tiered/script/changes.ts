import { ask, type Step } from '../../ask/step.js'
import { alter, BROKER, NOW, type Options, QUIET, Time, Topic, timeOf } from './topic.js'

const OFF = { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true }

/** The topic for which the brokers copy different segments. */
export const COPIED_AGAIN = 'copied-again'

/** Creates a topic whose segments 0 to 3 are only remote. Segment 4 is in both tiers, and 5 is active. */
function tiered(topic: Topic, options: Options = {}): Step[] {
  return [...topic.create(options), ...topic.fillUntil(5), topic.untilCopied(), ...topic.keepLocalFrom(4)]
}

/** Waits until the log starts at an offset, and reads around it. */
function startsAt(topic: Topic, offset: number, about: string): Step[] {
  return [
    topic.untilOffset(Time.EARLIEST, offset),
    ...topic.offsets(about),
    topic.fetch(offset - 1, { about }),
    topic.fetch(offset, { about }),
    topic.listOffsets(0, { about }),
  ]
}

/** A time limit that has passed for the segments before this index, and is ten minutes away for the next one. */
function ageOf(topic: Topic, index: number): number {
  return NOW - timeOf(topic.base(index) + 5)
}

export function deleteRecordsSteps(topic: Topic): Step[] {
  const fill = tiered(topic)
  const emptied = new Topic('emptied')
  return [
    ...fill,
    ...[1, topic.base(1), topic.base(2) + 13].flatMap(offset => [
      topic.deleteRecords(offset),
      ...startsAt(topic, offset, 'records were deleted in a remote segment'),
    ]),
    topic.deleteRecords(1),
    topic.deleteRecords(topic.end + 1),
    topic.endOfEpoch(0),
    ...tiered(emptied),
    emptied.deleteRecords(emptied.base(4) + 4),
    ...startsAt(emptied, emptied.base(4) + 4, 'records were deleted in a segment of both tiers'),
    emptied.deleteRecords(emptied.base(5) + 1),
    QUIET,
    ...startsAt(emptied, emptied.base(5) + 1, 'records were deleted in the active segment'),
    ...emptied.fillUntil(7),
    emptied.untilCopied(),
    ...emptied.keepLocalFrom(7),
    ...startsAt(emptied, emptied.base(5) + 1, 'the segment with the log start was copied'),
  ]
}

export function expirySteps(bySize: Topic): Step[] {
  const byTime = new Topic('by-time')
  return [
    ...tiered(bySize),
    ...bySize.alter({ 'retention.bytes': bySize.bytesFrom(2) + 1 }),
    QUIET,
    ...startsAt(bySize, bySize.base(1), 'a segment does not fit into the excess'),
    ...bySize.alter({ 'retention.bytes': bySize.bytesFrom(2) }),
    ...startsAt(bySize, bySize.base(2), 'a segment just fits into the excess'),
    ...byTime.create(),
    ...byTime.fillUntil(5),
    byTime.untilCopied(),
    ...byTime.alter({ 'local.retention.ms': ageOf(byTime, 3) }),
    byTime.untilOffset(Time.EARLIEST_LOCAL, byTime.base(3)),
    ...byTime.alter({ 'retention.ms': ageOf(byTime, 2) }),
    ...startsAt(byTime, byTime.base(2), 'remote segments have expired'),
    ...byTime.alter({ 'local.retention.ms': 1000 }),
    byTime.untilOffset(Time.EARLIEST_LOCAL, byTime.end),
    ...startsAt(byTime, byTime.base(2), 'the active segment was rolled, so all records are remote'),
    byTime.fetch(byTime.end - 1),
    byTime.listOffsets(timeOf(byTime.end - 1)),
    byTime.listOffsets(Time.MAX, { about: 'the largest time is remote' }),
    ...byTime.alter({ 'retention.ms': 1000 }),
    ...startsAt(byTime, byTime.end, 'all records have expired'),
  ]
}

export function copyLagSteps(): Step[] {
  const topic = new Topic('lagging')
  const lag = (options: Options, index: number) => [
    ...topic.alter(options),
    topic.untilCopied(index),
    QUIET,
    ...topic.offsets(`copy lag ${Object.keys(options)}`),
  ]
  return [
    ...topic.create({ 'remote.copy.lag.ms': -1 }),
    ...topic.fillUntil(6),
    QUIET,
    ...topic.offsets('the copy waits for the local retention'),
    ...lag({ 'remote.copy.lag.ms': ageOf(topic, 1) }, 1),
    ...lag({ 'remote.copy.lag.bytes': topic.bytesFrom(3) + 1 }, 2),
    ...lag({ 'remote.copy.lag.bytes': -1, 'local.retention.bytes': topic.bytesFrom(3) }, 3),
    ...lag({ 'remote.copy.lag.bytes': 0 }, 6),
  ]
}

export function copyDisabledSteps(): Step[] {
  const topic = new Topic('paused')
  return [
    ...tiered(topic),
    ...topic.alter({ 'remote.log.copy.disable': true, 'local.retention.bytes': -2 }),
    ...topic.fillUntil(7),
    QUIET,
    ...startsAt(topic, 0, 'copying is disabled'),
    topic.deleteRecords(topic.base(1)),
    ...startsAt(topic, topic.base(1), 'records were deleted while copying is disabled'),
    ...topic.alter({ 'retention.ms': ageOf(topic, 2) }),
    ...startsAt(topic, topic.base(2), 'remote segments expire while copying is disabled'),
    ...topic.alter({ 'remote.log.copy.disable': false }),
    topic.untilCopied(),
    ...topic.keepLocalFrom(7),
    ...startsAt(topic, topic.base(2), 'copying is enabled again'),
    topic.fetch(topic.base(5)),
  ]
}

export function switchSteps(topic: Topic): Step[] {
  const deleted = new Topic('deleted')
  return [
    ...topic.create({ 'remote.storage.enable': false, 'local.retention.bytes': 1 }),
    ...topic.fillUntil(4),
    topic.deleteRecords(topic.base(1) + 4),
    QUIET,
    ...startsAt(topic, topic.base(1) + 4, 'not tiered yet'),
    ...topic.alter({ 'remote.storage.enable': true, 'local.retention.bytes': topic.bytesFrom(4) }),
    topic.untilCopied(),
    topic.untilOffset(Time.EARLIEST_LOCAL, topic.base(4)),
    ...startsAt(topic, topic.base(1) + 4, 'turned on'),
    ...topic.alter(OFF),
    ...startsAt(topic, topic.base(4), 'turned off'),
    ...topic.fillUntil(6),
    QUIET,
    ...topic.offsets('still turned off'),
    ...topic.alter({ 'remote.storage.enable': true, 'local.retention.bytes': -2 }),
    topic.untilCopied(),
    ...topic.keepLocalFrom(6),
    ...startsAt(topic, topic.base(4), 'turned on again'),
    topic.fetch(topic.base(5)),
    ...tiered(deleted),
    ask('DeleteTopics', 5, { timeoutMs: 10_000, topicNames: [deleted.name] }),
    deleted.fetch(0, { about: 'the topic is deleted' }),
  ]
}

/** Turning tiering off deletes the copy of a segment that is still local. Then tiering is turned on again. */
export function copiedAgainSteps(): Step[] {
  const topic = new Topic(COPIED_AGAIN)
  return [
    ...tiered(topic),
    ...topic.alter(OFF),
    ...startsAt(topic, topic.base(4), 'turned off with a segment in both tiers'),
    ...topic.fillUntil(6),
    QUIET,
    ...topic.alter({ 'remote.storage.enable': true }),
    topic.untilCopied(),
    ...topic.keepLocalFrom(6),
    topic.fetch(topic.base(4), { about: 'a segment whose first copy was deleted' }),
  ]
}

/** The bytes of the last seconds exceed a quota of one byte per second. */
export function quotaSteps(): Step[] {
  const topic = new Topic('throttled')
  const limit = (kind: 'copy' | 'fetch', value: number | null) =>
    alter(BROKER, '', { [`remote.log.manager.${kind}.max.bytes.per.second`]: value })
  return [
    ...tiered(topic),
    limit('copy', 1),
    ...topic.fillUntil(7),
    QUIET,
    ...topic.offsets('over the copy quota'),
    limit('copy', null),
    topic.untilCopied(),
    topic.fetch(0),
    limit('fetch', 1),
    topic.fetch(0, { about: 'remote records over the fetch quota' }),
    topic.fetch(topic.base(7), { about: 'local records over the fetch quota' }),
    topic.listOffsets(timeOf(7), { about: 'over the fetch quota' }),
    limit('fetch', null),
    topic.fetch(0),
  ]
}
