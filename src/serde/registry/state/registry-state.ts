import { entryOf } from '../../../base/lists.js'
import type { ConfigValue, RegistryMode, RegistryRecord, SchemaRecord, UnknownRecord } from '../stored/records.js'
import type { SchemaReference } from '../types.js'
import { formerDigestOf, hashContent, isSameContent, type SchemaContent } from './content.js'
import { MultiMap } from './multi-map.js'
import { LATEST, type SchemaVersion, Subject } from './subject.js'
import { contextOf, DEFAULT_CONTEXT, GLOBAL_SCOPE, qualify, splitSubject } from './subject-name.js'

const NO_REFERENCES: readonly SchemaReference[] = []
/** After this many subjects were added or removed, the sorted list is rebuilt instead of updated. */
const UNSORTED_MAX = 10_000

/** The index of the schemas in one context. Each context has its own sequence of ids. */
interface ContextIndex {
  idMax: number
  readonly byId: MultiMap<number, SchemaVersion>
  readonly byDigest: MultiMap<string, SchemaVersion>
  readonly byFormerDigest: MultiMap<string, SchemaVersion>
}

/**
 * The state that results from replaying the schemas topic. Schemas are kept as text, and are not parsed here. Subjects
 * are in the form that `qualify` returns. Lookups include soft-deleted versions.
 */
export class RegistryState {
  readonly #subjects = new Map<string, Subject>()
  readonly #indexes = new Map<string, ContextIndex>()
  /** Maps a version's `versionKey` to the versions that reference it. */
  readonly #referrers = new MultiMap<string, SchemaVersion>()
  readonly #configs = new Map<string | null, ConfigValue>()
  readonly #modes = new Map<string | null, RegistryMode>()
  readonly #unknownRecords = new Map<string, UnknownRecord>()
  readonly #contexts = new Set([DEFAULT_CONTEXT])
  #sortedContexts: readonly string[] | null = null
  #sortedSubjects: { readonly names: readonly string[]; readonly changed: Set<string> } | null = null

  replay(record: RegistryRecord): void {
    switch (record.type) {
      case 'SCHEMA':
        return this.#replaySchema(record)
      case 'CONFIG':
        return setOrDelete(this.#configs, record.subject, record.value ?? undefined)
      case 'MODE':
        return setOrDelete(this.#modes, record.subject, record.value?.mode)
      case 'DELETE_SUBJECT':
        for (const old of this.versionsOf(qualify(record.subject))) {
          if (old.version <= record.version && !old.deleted) this.#put({ ...old, deleted: true })
        }
        return
      case 'CLEAR_SUBJECT':
        for (const subject of this.subjectsIn(record.subject)) {
          for (const old of subject.newestFirst()) if (old.deleted) this.#remove(old)
        }
        return
      case 'CONTEXT':
        if (record.exists) this.#contexts.add(record.context)
        else if (record.context !== DEFAULT_CONTEXT) this.#contexts.delete(record.context)
        this.#sortedContexts = null
        return
      case 'UNKNOWN':
        if (record.value === null) this.#unknownRecords.delete(record.key)
        else this.#unknownRecords.set(record.key, record)
        return
      case 'USED_ID':
        this.#useId(record.subject, record.id)
    }
  }

  subject(name: string): Subject | undefined {
    return this.#subjects.get(name)
  }

  /** Returns the versions of a subject, oldest first. */
  versionsOf(subject: string): readonly SchemaVersion[] {
    return this.#subjects.get(subject)?.versions ?? []
  }

  version(subject: string, version: number): SchemaVersion | undefined {
    return this.#subjects.get(subject)?.get(version)
  }

  hasSubject(subject: string, includesDeleted: boolean): boolean {
    return includesDeleted ? this.#subjects.has(subject) : this.version(subject, LATEST) !== undefined
  }

  /** Returns all subject names in sorted order. Later changes do not modify the returned array. */
  subjectNames(): readonly string[] {
    const old = this.#sortedSubjects
    if (old?.changed.size === 0) return old.names
    const names =
      old === null
        ? [...this.#subjects.keys()]
        : old.names.filter(name => !old.changed.has(name)).concat([...old.changed].filter(name => this.subject(name)))
    this.#sortedSubjects = { names: names.sort(), changed: new Set() }
    return names
  }

  /** Yields the subjects in `scope`, which is a subject, a context, or null for the whole registry. */
  *subjectsIn(scope: string | null): Generator<Subject> {
    const { context, name } = splitSubject(scope ?? '')
    if (name === '') {
      for (const subject of this.#subjects.values()) {
        if (scope === null || contextOf(subject.name) === context) yield subject
      }
      return
    }
    const subject = this.#subjects.get(qualify(name, context))
    if (subject !== undefined) yield subject
  }

  /** Returns all contexts in sorted order, which puts the default context first. */
  contexts(): readonly string[] {
    this.#sortedContexts ??= [...this.#contexts].sort()
    return this.#sortedContexts
  }

  hasContext(context: string): boolean {
    return this.#contexts.has(context)
  }

  /** The highest id that the context has ever had. */
  idMax(context: string): number {
    return this.#indexes.get(context)?.idMax ?? 0
  }

  /** The highest schema id that is used in any context. `reservedId` does not count. */
  get usedIdMax(): number {
    const reserved = contextOf(GLOBAL_SCOPE)
    return [...this.#indexes].reduce((most, [name, { idMax }]) => (name === reserved ? most : Math.max(most, idMax)), 0)
  }

  /**
   * The highest reserved schema id: new schemas in all contexts get higher ids. A mirror reserves ids so that they stay
   * free for schemas from its source registry. It does so by writing a USED_ID record for GLOBAL_SCOPE.
   */
  get reservedId(): number {
    return this.idMax(contextOf(GLOBAL_SCOPE))
  }

  schemaOfId(id: number, context = DEFAULT_CONTEXT): SchemaVersion | undefined {
    return this.#indexes.get(context)?.byId.first(id)
  }

  versionsWithId(id: number, context = DEFAULT_CONTEXT): Iterable<SchemaVersion> {
    return this.#indexes.get(context)?.byId.get(id) ?? []
  }

  versionsWithDigest(digest: string, context: string): Iterable<SchemaVersion> {
    return this.#indexes.get(context)?.byDigest.get(digest) ?? []
  }

  /** Returns the schema versions that had this digest in Ottla 0.10.0, and have a different digest now. */
  versionsWithFormerDigest(digest: string, context: string): Iterable<SchemaVersion> {
    return this.#indexes.get(context)?.byFormerDigest.get(digest) ?? []
  }

  hasId(subject: string, id: number): boolean {
    return this.subjectVersionsWithId(subject, id).length > 0
  }

  /** Returns the versions of a subject that have this id, newest first. */
  subjectVersionsWithId(subject: string, id: number): SchemaVersion[] {
    return this.#search(subject, this.#indexes.get(contextOf(subject))?.byId, 'id', id)
  }

  /** Returns the versions of a subject that have this content, newest first. */
  subjectVersionsWithContent(subject: string, content: SchemaContent): SchemaVersion[] {
    const byDigest = this.#indexes.get(contextOf(subject))?.byDigest
    return this.#search(subject, byDigest, 'digest', hashContent(content)).filter(old => isSameContent(old, content))
  }

  idOfContent(content: SchemaContent, context: string): number | undefined {
    for (const old of this.versionsWithDigest(hashContent(content), context)) {
      if (isSameContent(old, content)) return old.id
    }
    return undefined
  }

  /** The versions that refer to this one directly. */
  referrersOf({ subject, version }: SchemaVersion): Iterable<SchemaVersion> {
    return this.#referrers.get(versionKey(subject, version))
  }

  /**
   * Whether any version references the given version, which need not exist anymore. Soft-deleted versions count,
   * because they can still be fetched by id.
   */
  hasReferrers(subject: string, version: number): boolean {
    return this.#referrers.count(versionKey(subject, version)) > 0
  }

  /** The configs by subject or context. The key null stands for the whole registry. */
  get configs(): ReadonlyMap<string | null, ConfigValue> {
    return this.#configs
  }

  get modes(): ReadonlyMap<string | null, RegistryMode> {
    return this.#modes
  }

  /** The records of a type that we do not know. Only the newest record of each key is kept. */
  get unknownRecords(): ReadonlyMap<string, UnknownRecord> {
    return this.#unknownRecords
  }

  /** The subject that an alias stands for, or the subject itself. An alias of an alias is not followed. */
  resolveAlias(subject: string): string {
    const alias = this.#configs.get(subject)?.alias
    return alias ? qualify(alias, contextOf(subject)) : subject
  }

  /** Finds a subject's versions by id or digest. It scans the subject or the index entry, whichever is shorter. */
  #search<F extends 'id' | 'digest'>(
    subject: string,
    index: MultiMap<SchemaVersion[F], SchemaVersion> | undefined,
    field: F,
    key: SchemaVersion[F],
  ): SchemaVersion[] {
    const own = this.versionsOf(subject)
    const candidates = index === undefined || own.length <= index.count(key) ? own : [...index.get(key)]
    return candidates.filter(old => old[field] === key && old.subject === subject).sort((a, b) => b.version - a.version)
  }

  #replaySchema({ subject: name, version, value, timestamp }: SchemaRecord): void {
    const subject = qualify(name)
    const twin = value === null ? undefined : this.#useId(subject, value.id).byId.first(value.id)
    if (version === LATEST) return
    if (value === null) {
      const old = this.version(subject, version)
      if (old !== undefined) this.#remove(old)
      return
    }
    // Reuse existing string instances where possible, to save memory.
    this.#put({
      subject: this.#subjects.get(subject)?.name ?? subject,
      version,
      id: value.id,
      schemaType: value.schemaType,
      schema: twin?.schema === value.schema ? twin.schema : value.schema,
      references: value.references.length === 0 ? NO_REFERENCES : value.references,
      metadata: value.metadata,
      ruleSet: value.ruleSet,
      deleted: value.deleted,
      md5: value.md5,
      unknownFields: value.unknownFields,
      digest: value.md5 ? Buffer.from(value.md5, 'base64').toString('binary') : hashContent(value),
      timestamp,
    })
  }

  #useId(subject: string, id: number): ContextIndex {
    const context = contextOf(subject)
    const index = entryOf(this.#indexes, context, () => ({
      idMax: 0,
      byId: new MultiMap<number, SchemaVersion>(),
      byDigest: new MultiMap<string, SchemaVersion>(),
      byFormerDigest: new MultiMap<string, SchemaVersion>(),
    }))
    index.idMax = Math.max(index.idMax, id)
    return index
  }

  #put(added: SchemaVersion): void {
    const subject = this.#subjects.get(added.subject)
    const old = subject?.get(added.version)
    if (old !== undefined) this.#updateIndexes('delete', old)
    this.#updateIndexes('add', added)
    if (subject !== undefined) return subject.put(added)
    this.#subjects.set(added.subject, new Subject(added))
    this.#onNameChanged(added.subject)
  }

  #remove(old: SchemaVersion): void {
    const subject = this.#subjects.get(old.subject)!
    this.#updateIndexes('delete', old)
    subject.remove(old)
    if (subject.versions.length > 0) return
    this.#subjects.delete(old.subject)
    this.#onNameChanged(old.subject)
  }

  #updateIndexes(change: 'add' | 'delete', entry: SchemaVersion): void {
    const context = contextOf(entry.subject)
    const { byId, byDigest, byFormerDigest } = this.#indexes.get(context)!
    byId[change](entry.id, entry)
    byDigest[change](entry.digest, entry)
    const formerDigest = formerDigestOf(entry)
    if (formerDigest !== undefined) byFormerDigest[change](formerDigest, entry)
    for (const { subject, version } of entry.references) {
      this.#referrers[change](versionKey(qualify(subject, context), version), entry)
    }
  }

  #onNameChanged(name: string): void {
    const changed = this.#sortedSubjects?.changed.add(name)
    if (changed !== undefined && changed.size > UNSORTED_MAX) this.#sortedSubjects = null
  }
}

function versionKey(subject: string, version: number): string {
  return `${version} ${subject}`
}

function setOrDelete<T>(map: Map<string | null, T>, scope: string | null, value: T | undefined): void {
  const key = scope === null ? null : qualify(scope)
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}
