/** Restores the schemas of some topics into the registry of a running cluster. It only adds, and changes nothing. */

import { groupBy } from '../../base/lists.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure } from '../../kafka-client/failure.js'
import { digestOfGuid, formerDigestOf } from '../../serde/registry/state/content.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../serde/registry/state/subject.js'
import { contextOf, DEFAULT_CONTEXT, qualify, splitSubject } from '../../serde/registry/state/subject-name.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'
import type { JobClock } from './clock.js'
import { withInherited } from './inherited-config.js'
import { describeVersion, listVersionsIn, mergeSchemas, replayRecords, servesSchema } from './schema-merge.js'
import { openSchemasWriter } from './schemas-writer.js'

const TOPIC_SUBJECT = /^(.+)(-key|-value)$/

export interface WantedSchemas {
  /** The ids and GUIDs that the records name. Those that the backup lacks are ignored: any bytes can look like one. */
  readonly ids: ReadonlySet<number>
  readonly guids: ReadonlySet<string>
  /** The topics, with their names in the backup and in the target. */
  readonly topics: readonly { readonly name: string; readonly as: string }[]
}

export interface SchemaPlan {
  /** The versions to add, such as "schema 7 (version 2 of subject 'orders-value')". */
  readonly additions: string[]
  /** One sentence for each version that cannot be added. */
  readonly conflicts: string[]
  /**
   * Notes for the user: one for each restored config into which we merged settings inherited in the target registry.
   */
  readonly notes: string[]
  /** Adds the versions. It can be repeated. Rejects if a further conflict has arisen since the plan was made. */
  apply(): Promise<void>
}

/** Plans to restore the topics' subjects, and the schemas that their records name. `saved` is in log order. */
export async function planSchemas(
  target: Client,
  saved: readonly RegistryRecord[],
  wanted: WantedSchemas,
  clock: JobClock,
): Promise<SchemaPlan> {
  const source = replayRecords(saved)
  const subjects = findTopicSubjects(source, wanted)
  const ofTopics = [...subjects].flatMap(([subject, savedAs]) =>
    source.versionsOf(savedAs).map(version => (subject === savedAs ? version : { ...version, subject })),
  )
  const named = findNamedVersions(source, wanted, ofTopics)
  if (ofTopics.length + named.length === 0) return { additions: [], conflicts: [], notes: [], apply: async () => {} }
  const writer = await openSchemasWriter(target, clock)
  const plan = () => {
    const state = writer.reader.log.content
    const merge = mergeSchemas(source, [...ofTopics, ...named], state)
    const restored = new Set(merge.additions.map(({ subject }) => subject))
    const notes: string[] = []
    // Only a new subject gets its saved settings. They come first, because afterwards the subject is no longer new.
    const settings = [...restored].flatMap(subject => {
      const config = source.configs.get(subjects.get(subject) ?? subject)
      const isNew = !state.hasSubject(subject, true) && !state.configs.has(subject)
      if (config === undefined || !isNew) return []
      const { value, note } = withInherited({ source, target: state, isOwn: () => true }, subject, config)
      if (note !== null) notes.push(note)
      return [{ type: 'CONFIG', subject, value } as const]
    })
    // We cannot rename the subject inside a record of an unknown type, so we restore it only if the name is unchanged.
    const unknown = [...source.unknownRecords.values()].filter(({ key, subject }) => {
      if (subject === null || !restored.has(subject) || state.unknownRecords.has(key)) return false
      return (subjects.get(subject) ?? subject) === subject
    })
    // Records can be read if the target has their schema under another subject or version.
    const conflicts = [...merge.conflicts].flatMap(([version, text]) => (servesSchema(state, version) ? [] : text))
    return {
      records: [...settings, ...unknown, ...merge.records],
      additions: merge.additions.map(describeVersion),
      conflicts,
      notes,
    }
  }
  await writer.reader.read()
  const { additions, conflicts, notes } = plan()
  const apply = async () => {
    await writer.write(() => plan().records, null)
    const known = new Set(conflicts)
    const late = plan().conflicts.find(conflict => !known.has(conflict))
    if (late !== undefined) throw new Failure(`the schemas of the cluster have changed meanwhile. ${late}`)
  }
  return { additions, conflicts, notes, apply }
}

/** Finds the subjects that are named after the topics. Maps their names in the target to those in the backup. */
function findTopicSubjects(source: RegistryState, { topics }: WantedSchemas): Map<string, string> {
  const newNames = new Map(topics.map(({ name, as }) => [name, as]))
  const subjects = new Map<string, string>()
  for (const subject of source.subjectNames()) {
    const { context, name } = splitSubject(subject)
    const [, topic = '', suffix] = TOPIC_SUBJECT.exec(name) ?? []
    if (newNames.has(topic)) subjects.set(qualify(newNames.get(topic)! + suffix, context), subject)
  }
  return subjects
}

/** Finds versions for the ids and GUIDs that the topics' own subjects lack. */
function findNamedVersions(source: RegistryState, wanted: WantedSchemas, ofTopics: readonly SchemaVersion[]) {
  const all = listVersionsIn(source, null)
  const find = (keyOf: (version: SchemaVersion) => number | string, keys: readonly (number | string)[]) => {
    const covered = new Set(ofTopics.map(keyOf))
    const candidates = groupBy(all, keyOf)
    return keys.flatMap(key => (covered.has(key) ? [] : chooseVersions(candidates.get(key) ?? [])))
  }
  const digests = [...wanted.guids].map(digestOfGuid)
  return [
    ...find(({ id }) => id, [...wanted.ids]),
    ...find(({ digest }) => digest, digests),
    ...find(version => formerDigestOf(version) ?? -1, digests),
  ]
}

/**
 * Chooses among the versions with one id. A record does not name its context, so the default one is preferred. Subjects
 * of other topics are avoided, but an id cannot be stored without any subject.
 */
function chooseVersions(versions: readonly SchemaVersion[]): SchemaVersion[] {
  const byContext = groupBy(versions, ({ subject }) => contextOf(subject))
  const inDefault = byContext.get(DEFAULT_CONTEXT)
  return (inDefault ? [inDefault] : [...byContext.values()]).flatMap(some => {
    const shared = some.filter(({ subject }) => !TOPIC_SUBJECT.test(subject))
    return shared.length > 0 ? shared : some.slice(0, 1)
  })
}
