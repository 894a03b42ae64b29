/** Words the plan and the result of a restore into a running cluster. */
import { groupBy, sum } from '../../base/lists.js'
import { abridged } from '../../runtime/text.js'
import { findExpiringTopics } from '../../tools/backup/restore/expiry.js'
import { textOfTime } from '../../tools/backup/restore/source.js'
import { HAS_MEMBERS, type RestoredGroup } from '../../tools/restore/groups.js'
import type { PlannedTopic, TopicRestorePlan } from '../../tools/restore/plan.js'
import type { AdminSession } from '../admin/session.js'
import { counted, sizeText } from '../admin/table.js'

const SHOWN_NAMES_MAX = 20

export class RestoreReport {
  readonly #session: AdminSession
  readonly #plan: TopicRestorePlan
  readonly #isRenamed: boolean
  readonly #warned = new Set<string>()

  constructor(session: AdminSession, plan: TopicRestorePlan, isRenamed: boolean) {
    this.#session = session
    this.#plan = plan
    this.#isRenamed = isRenamed
  }

  findMissed(groups: readonly RestoredGroup[]): RestoredGroup[] {
    return groups.filter(({ skipped }) => skipped !== null)
  }

  describePlan(): string[] {
    const { source, stage, topics, groups, schemas, notes } = this.#plan
    const { id, clusterId, timeMs } = source.manifest
    const list = (title: string, names: readonly string[]) =>
      names.length === 0 ? [] : [`${title}: ${abridged(names, SHOWN_NAMES_MAX)}.`]
    const restoredGroups = groups.flatMap(({ id, skipped }) => (skipped === null ? id : []))
    return [
      `Backup ${id} of cluster ${clusterId} from ${textOfTime(timeMs)}.`,
      ...(stage === 'new' ? [] : ['This continues an unfinished restore, and stops its command if that still runs.']),
      ...topics.map(describeTopic),
      ...list('Consumer group offsets', restoredGroups),
      ...list('Schemas to add', schemas?.additions ?? []),
      ...notes.map(note => toSentence('Note', note)),
    ]
  }

  /** Returns the warnings that no earlier call has returned. The age of records is known better after the copy. */
  takeWarnings(): string[] {
    const { source, target, stage, topics, groups, warnings } = this.#plan
    const findOldestMs = (name: string) => source.oldestMs.get(this.#isRenamed ? topics[0]!.saved.name : name)
    const expiring = findExpiringTopics(topics, target.defaults, findOldestMs, Date.now())
    const obstacles = stage === 'sealed' ? [] : topics.filter(({ existing }) => existing && !existing.writer)
    const describeRunning = (id: string) =>
      this.#isRenamed
        ? `group '${id}' has members, so it gets no offsets for ${topics[0]!.name}. If it will read that topic, ` +
          'stop them now. If no group will, add --without groups'
        : `group '${id}' has members. Stop them now, or it gets no offsets, and may skip or repeat records`
    const all = [
      ...warnings,
      ...obstacles.map(
        ({ name }) => `topic ${name} exists. The restore waits until you delete it, with all its records`,
      ),
      ...[...groupBy(expiring, ({ limit }) => limit)].map(
        ([limit, some]) =>
          `retention will soon delete old records of ${some.map(({ name }) => name).join(', ')}. ` +
          `The limit is ${limit}. To keep them, restore with --keep-old-records`,
      ),
      ...this.findMissed(groups).map(({ id, skipped }) =>
        skipped === HAS_MEMBERS ? describeRunning(id) : `group '${id}' may get no offsets: ${skipped}`,
      ),
    ]
    const fresh = all.filter(text => !this.#warned.has(text))
    for (const text of fresh) this.#warned.add(text)
    return fresh.map(text => toSentence('Warning', text))
  }

  describeResult(groups: readonly RestoredGroup[]): string[] {
    const names = this.#plan.topics.map(({ name }) => name)
    const written = groups.filter(({ skipped }) => skipped === null).length
    const rest = written === 0 ? '' : `, with the offsets of ${counted(written, 'group')}`
    return [
      `Restored ${abridged(names, SHOWN_NAMES_MAX)}${rest}.`,
      ...this.findMissed(groups).flatMap(({ id, skipped, offsets }) => [
        `Group '${id}' did not get its offsets: ${skipped}. To set them, stop its consumers and run:`,
        ...[...groupBy(offsets, ({ topic, offset }) => `${topic} ${offset}`).values()].map(alike => {
          const { topic, offset } = alike[0]!
          const place = ['--topic', topic, '--partition', alike.map(({ partition }) => partition).join()]
          return `  ${this.#session.formatCommand('groups', 'reset-offsets', id, ...place, '--to', String(offset), '--yes')}`
        }),
      ]),
    ]
  }

  toData(groups: readonly RestoredGroup[]) {
    const { source, stage, topics, schemas, notes } = this.#plan
    return {
      backup: source.manifest.id,
      time: textOfTime(source.timeMs),
      isContinued: stage !== 'new',
      topics: topics.map(({ name, saved, replicationFactor, options, bytes }) => ({
        name,
        savedAs: saved.name,
        replicationFactor,
        options: Object.fromEntries(options),
        bytes,
        partitions: saved.partitions.map(({ startOffset, endOffset }) => ({ startOffset, endOffset })),
      })),
      groups: groups.map(({ id, skipped, offsets }) => ({
        group: id,
        skipped,
        offsets: offsets.map(({ topic, partition, offset }) => ({ topic, partition, offset })),
      })),
      schemas: schemas?.additions ?? [],
      notes,
      warnings: [...this.#warned],
    }
  }
}

function describeTopic({ name, saved, replicationFactor, bytes }: PlannedTopic): string {
  const offsets = sum(saved.partitions.map(({ startOffset, endOffset }) => endOffset - startOffset))
  const shape = `${counted(saved.partitions.length, 'partition')} with ${counted(replicationFactor, 'replica')}`
  const names = name === saved.name ? name : `${saved.name} as ${name}`
  return `Topic ${names}: ${shape}, ${counted(offsets, 'offset')}, ${sizeText(bytes)}.`
}

function toSentence(kind: string, text: string): string {
  return `${kind}: ${text.replace(/\.?$/, '.')}`
}
