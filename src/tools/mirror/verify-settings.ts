/** Compares everything but the records: topics, configs, consumer group offsets and schemas. */
import { ErrorCode } from '#protocol/errors.js'
import { listGroups, offsetsOfGroups } from '../../kafka-client/admin/group-list.js'
import { isToolGroup } from '../../kafka-client/admin/tool-groups.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { Failure, hasCode, refusal } from '../../kafka-client/failure.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { contextOf } from '../../serde/registry/state/subject-name.js'
import { ALWAYS_KEPT } from '../transfer/adapt-options.js'
import { differingConfigs, type LiveConfigs, readLiveConfigs } from '../transfer/compare/configs.js'
import { Findings, listTopics, offsetsText, survey, surveyRanges } from '../transfer/compare/findings.js'
import { textOf } from '../transfer/report.js'
import { describeVersion, isSameSchema, listVersionsIn, replayRecords } from '../transfer/schema-merge.js'
import { SchemasReader } from '../transfer/schemas-reader.js'
import { openSchemasWriter } from '../transfer/schemas-writer.js'
import { findHiddenGroups, findHiddenTopics } from '../transfer/source/hidden.js'
import { readRegistry } from '../transfer/source/registry.js'
import { isSelected, matches } from '../transfer/source/selection.js'
import { ByteThrottle } from '../transfer/throttle.js'
import type { VerifyJob } from './verify.js'

/** The configs that may differ between source and target, because they depend on a cluster's brokers and disks. */
const LOCAL_CONFIGS = /^(min\.insync\.replicas$|remote\.|local\.retention\.)|\.throttled\.replicas$/

export type ClusterView = Awaited<ReturnType<typeof readCluster>>

/**
 * Reads the selected topics and groups of one cluster. It also asks for the `expected` topics by name, because a list
 * of all topics silently omits the topics that ACLs hide.
 */
export async function readCluster(job: VerifyJob, side: 'the source' | 'the target', expected: readonly string[]) {
  const [client, findings] = [side === 'the source' ? job.source.client : job.target, new Findings()]
  const throttle = new ByteThrottle(job.clock, job.bytesPerSecond)
  const reading = { name: side, client, findings, throttle, signal: job.signal }
  const isWanted = (name: string) => name !== SCHEMAS_TOPIC && isSelected(job.selection, name)
  const listed = (await listTopics(reading, isWanted)).filter(({ isInternal }) => !isInternal)
  const topics = new Map(listed.map(topic => [topic.name, topic]))
  const absent = new Set<string>()
  for (const topic of (await client.metadata(expected.filter(name => isWanted(name) && !topics.has(name)))).topics) {
    if (topic.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) absent.add(topic.name!)
    else findings.unreadable('Records', refusal(topic, `topic '${topic.name}'`))
  }
  // Read the committed offsets before the partitions' end offsets, so that no committed offset lies beyond the end.
  const offsets = job.without.includes('groups')
    ? undefined
    : await survey(reading, 'Some groups', async brokers => offsetsOfGroups(brokers, await listGroups(brokers)))
  const groups = new Map(
    [...(offsets ?? [])].filter(([id, some]) => !isToolGroup(id) && some.some(one => topics.has(one.topic))),
  )
  const hasConfigs = () => !job.without.includes('configs')
  const configs = {
    Topic: await readLiveConfigs(reading, 'topic', [...topics.keys()], () => true),
    Group: await readLiveConfigs(reading, 'group', hasConfigs() ? [...groups.keys()] : [], hasConfigs),
  }
  return { reading, topics, absent, groups, configs, ranges: await surveyRanges(reading, topics) }
}

/** Compares the target with the source. `views` has three reads, in this order: source, target, source again. */
export function compareSettings(job: VerifyJob, views: readonly [ClusterView, ClusterView, ClusterView]): Findings {
  const [[first, target, last], findings] = [views, new Findings()]
  for (const name of target.absent) findings.add('wrong', `The target lacks topic '${name}'.`)
  for (const name of last.absent)
    if (target.topics.has(name)) findings.add('wrong', `The source lacks topic '${name}'.`)
  for (const [name, { partitions }] of first.topics) {
    const [own, count] = [target, last].map(({ topics }) => topics.get(name)?.partitions.length)
    if (own === undefined || count === undefined || (own >= partitions.length && own <= count)) continue
    findings.add(
      'wrong',
      `Topic '${name}': the number of partitions is ${count} in the source, and ${own} in the target.`,
    )
  }
  for (const kind of job.without.includes('configs') ? [] : (['Topic', 'Group'] as const)) {
    for (const [name, own] of target.configs[kind]) {
      const source = last.configs[kind].get(name)
      if (source !== undefined) compareConfigs(findings, `${kind} '${name}'`, source, own)
    }
  }
  for (const id of first.groups.keys()) compareGroup(job, findings, id, views)
  for (const id of target.groups.keys())
    if (!first.groups.has(id) && !last.groups.has(id)) findings.add('changed', `Only the target has group '${id}'.`)
  return findings
}

function compareConfigs(findings: Findings, subject: string, source: LiveConfigs, target: LiveConfigs): void {
  const decisive = Object.fromEntries(Object.entries(source.all).filter(([name]) => ALWAYS_KEPT.includes(name)))
  for (const name of differingConfigs({ ...decisive, ...source.own }, target, source.all)) {
    const [wanted, found] = [source.all[name], target.all[name]]
    const mayDiffer =
      wanted === undefined || found === undefined || LOCAL_CONFIGS.test(name) || isTooSmall(name, wanted)
    const text = `${name} is ${wanted ?? 'unknown'} in the source, and ${found ?? 'unknown'} in the target`
    findings.add(mayDiffer ? 'changed' : 'wrong', `${subject}: ${text}.`)
  }
}

/** Whether this is a segment size below 1 MiB. Brokers before Kafka 4.0 accept that, but the target refuses it. */
function isTooSmall(name: string, value: string): boolean {
  return name === 'segment.bytes' && Number(value) < 1024 * 1024
}

/**
 * Compares a group's committed offsets, which may advance during the comparison. We read the source before and after
 * the target, and accept any offset in the target that lies between these two source offsets.
 */
function compareGroup(job: VerifyJob, findings: Findings, id: string, views: readonly ClusterView[]): void {
  const [first, own, last] = views.map(({ groups }) => new Map(groups.get(id)?.map(one => [nameOf(one), one])))
  const target = views[1]!
  for (const [name, { topic, offset }] of own!) {
    if (first!.has(name) || last!.has(name) || !target.topics.has(topic)) continue
    const text = `Group '${id}' has offset ${offset} in ${name} in the target, and none in the source.`
    findings.add(job.promotedEnds === null && views[0]!.reading.findings.isComplete ? 'wrong' : 'changed', text)
  }
  for (const [name, { topic, offset: before }] of first!) {
    const [range, offset, after] = [target.ranges.get(name), own!.get(name)?.offset, last!.get(name)]
    if (range === undefined || after === undefined) continue
    const lowest = Math.min(before, after.offset, views[0]!.ranges.get(name)?.end ?? Infinity)
    // A share group may have acknowledged records beyond its start offset in the source, so its offset in the target
    // may be higher. The group's lag is the number of records that it has not finished. So we accept offsets up to the
    // source's end offset minus that lag.
    const sourceEnd = views[2]!.ranges.get(name)?.end ?? range.end
    const highest = Math.max(before, after.offset, sourceEnd - (after.lag ?? Infinity))
    const text = `Group '${id}' has offset ${after.offset} in ${name} in the source, and ${offset ?? 'none'} in the target.`
    if (offset === undefined || offset < lowest)
      findings.add(target.reading.findings.isComplete ? 'wrong' : 'incomplete', text)
    else if (offset > highest) findings.add(job.promotedEnds === null ? 'wrong' : 'changed', text)
    else if (highest < range.start && !job.allowsGaps(topic)) {
      const fact = `Group '${id}' has not read ${offsetsText(highest, range.start)} of ${name}, which the target lacks`
      findings.add(
        'incomplete',
        `${fact}. Retention may have deleted them before they were copied. To accept that, add --allow-gaps.`,
      )
    }
  }
}

/**
 * Reports topics and groups that the source's ACLs may hide, and reads the source's schemas. Returns a function that
 * compares those schemas with the target's.
 */
export async function noteSource(job: VerifyJob, { reading: { client, findings }, topics }: ClusterView) {
  const unmatched = job.selection.topics.filter(pattern => ![...topics.keys()].some(name => matches(pattern, name)))
  for (const pattern of unmatched) findings.add('incomplete', `No selected topic matches '${pattern}'.`)
  if (!job.without.includes('hidden')) {
    const groups = job.without.includes('groups') ? [] : await findHiddenGroups(client)
    const hidden = [...(await findHiddenTopics(client, job.selection, false)), ...groups]
    for (const problem of hidden) findings.add('incomplete', textOf(problem))
  }
  const source = await readSchemas(job).catch(error => findings.unreadable('The schemas', error))
  const reader = source && (await openSchemasWriter(job.target, job.clock, job.signal)).reader
  return async (differences: Findings) => {
    if (!source || !reader) return
    await reader.read()
    const isStage = job.selection.topics.length + job.selection.exclude.length > 0
    const versions = listVersionsIn(source, null)
    const copied = versions.filter(one => isSameSchema(one, reader.log.content.version(one.subject, one.version)))
    const copiedIdMax = copied.reduce((most, { id }) => Math.max(most, id), 0)
    for (const version of versions) {
      const own = reader.log.content.version(version.subject, version.version)
      const [wanted, served] = [source, reader.log.content].map(one =>
        one.schemaOfId(version.id, contextOf(version.subject)),
      )
      if (isSameSchema(version, own) && isSameSchema(wanted!, served) && (version.deleted || !own!.deleted)) continue
      // If only some topics have failed over, the clients of the other topics still register schemas in the source. It
      // is no error if the target lacks these newer schemas.
      const isLater = job.promotedEnds !== null && isStage && (own ?? served) === undefined && version.id > copiedIdMax
      differences.add(
        isLater ? 'changed' : 'wrong',
        `The target ${(own ?? served) ? 'has a different' : 'lacks'} ${describeVersion(version)}.`,
      )
    }
  }
}

/**
 * Reads the source's schemas from its `_schemas` topic or, if that topic is not available, from its registry's REST
 * API. Resolves with null if there are no schemas to compare.
 */
async function readSchemas({ source: { client, registry }, without, signal }: VerifyJob) {
  if (without.includes('schemas')) return null
  const reader = new SchemasReader(client, SCHEMAS_TOPIC, signal)
  await reader.read().catch(error => {
    const isHidden = hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED) && reader.log.topicId === null
    if (registry === null && !(isHidden && without.includes('hidden'))) throw error
  })
  if (reader.partition !== null) return reader.log.content
  return registry && readRegistry(registry).then(replayRecords, error => Promise.reject(new Failure(error.message)))
}
