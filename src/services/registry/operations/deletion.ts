/** A soft deletion hides a version, but its id can still be read. A hard deletion removes a soft-deleted version. */

import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import { type RegistryCall, write } from './call.js'
import { errors } from './errors.js'
import { requireWritable } from './settings.js'

/** The size limit for a batch of tombstones. It is well below the default of max.message.bytes. */
const BATCH_BYTES_MAX = 128 * 1024
/** The size of a tombstone, not counting the name of its subject. */
const TOMBSTONE_BYTES = 80

/** Soft-deletes or hard-deletes a version, and returns its number. */
export function deleteVersion(call: RegistryCall, subject: string, number: number, isHard: boolean): Promise<number> {
  call.access.require('DELETE', subject)
  return write(call, async call => {
    const { state } = call
    if (!state.hasSubject(subject, true)) throw errors.subjectNotFound(subject)
    const target = state.version(subject, number)
    if (target === undefined) throw errors.versionNotFound(number)
    const { version } = target
    if (target.deleted && !isHard) throw errors.versionSoftDeleted(subject, version)
    requireWritable(state, subject)
    await requireUnreferenced(call, [target])
    if (target.deleted) return { records: batchOfTombstones([target]), result: version }
    if (isHard) throw errors.versionNotSoftDeleted(subject, version)
    const record: RegistryRecord = { type: 'SCHEMA', subject, version, value: { ...target, deleted: true } }
    const isLast = state.versionsOf(subject).every(other => other.deleted || other === target)
    return { records: [record, ...(isLast ? tombstonesOfSettings(state, subject) : [])], result: version }
  })
}

/** Soft-deletes all versions of a subject, and returns their numbers. */
export function softDeleteSubject(call: RegistryCall, subject: string): Promise<number[]> {
  call.access.require('DELETE', subject)
  return write(call, async call => {
    const all = call.state.versionsOf(subject)
    const live = all.filter(({ deleted }) => !deleted)
    if (all.length === 0) throw errors.subjectNotFound(subject)
    if (live.length === 0) throw errors.subjectSoftDeleted(subject)
    requireWritable(call.state, subject)
    await requireUnreferenced(call, live)
    // The record deletes all versions up to `version`, and compaction drops the subject's earlier DELETE_SUBJECT
    // records. So use the highest version even if it is already deleted, or that version would come back.
    const record: RegistryRecord = { type: 'DELETE_SUBJECT', subject, version: all.at(-1)!.version }
    const records = [record, ...tombstonesOfSettings(call.state, subject)]
    return { records, result: live.map(({ version }) => version) }
  })
}

/** Hard-deletes a soft-deleted subject in batches. After a failure, the remaining versions stay soft-deleted. */
export async function hardDeleteSubject(call: RegistryCall, subject: string): Promise<number[]> {
  call.access.require('DELETE', subject)
  const removed: number[] = []
  for (;;) {
    const { numbers, isDone } = await write(call, async call => {
      const all = call.state.versionsOf(subject)
      if (all.length === 0 && removed.length === 0) throw errors.subjectNotFound(subject)
      requireWritable(call.state, subject)
      const records = batchOfTombstones(call.state.subject(subject)?.newestFirst() ?? [])
      const batch = all.slice(-records.length)
      await requireUnreferenced(call, removed.length === 0 ? all : batch)
      if (call.state.hasSubject(subject, false)) throw errors.subjectNotSoftDeleted(subject)
      const numbers = batch.map(({ version }) => version)
      return { records, result: { numbers, isDone: records.length === all.length } }
    })
    removed.unshift(...numbers)
    if (isDone) return removed
  }
}

/** Returns tombstones for the versions, in order, until one batch is full. */
export function batchOfTombstones(versions: Iterable<SchemaVersion>): RegistryRecord[] {
  return takeBatch(versions).map(({ subject, version }) => ({ type: 'SCHEMA', subject, version, value: null }))
}

/** Returns entries from the start of `entries`, until their tombstones fill one record batch. */
export function takeBatch<T extends { readonly subject: string }>(entries: Iterable<T>): T[] {
  const taken: T[] = []
  let bytes = 0
  for (const entry of entries) {
    taken.push(entry)
    bytes += TOMBSTONE_BYTES + Buffer.byteLength(entry.subject)
    if (bytes >= BATCH_BYTES_MAX) break
  }
  return taken
}

export async function requireUnreferenced(
  { state, pace }: RegistryCall,
  versions: readonly SchemaVersion[],
): Promise<void> {
  const used = await pace.find(versions, version => isReferenced(state, version))
  if (used !== undefined) throw errors.referenced(used.subject, used.version)
}

/** Whether another version refers to this one. References from soft-deleted versions do not count. */
function isReferenced(state: RegistryState, version: SchemaVersion): boolean {
  for (const referrer of state.referrersOf(version)) if (!referrer.deleted) return true
  return false
}

function tombstonesOfSettings(state: RegistryState, subject: string): RegistryRecord[] {
  const records: RegistryRecord[] = []
  if (state.modes.has(subject)) records.push({ type: 'MODE', subject, value: null })
  if (state.configs.has(subject)) records.push({ type: 'CONFIG', subject, value: null })
  return records
}
