/**
 * An unfinished restore is described by the copy writer of its topics. The writer's name holds all choices that shape
 * the topics, so a later command continues with the same records, even if there are newer backups by then.
 *
 * Topics are released one by one, and a released topic looks like any other. So before the first release, the restore
 * "seals" all its copies: it puts a hash of their topic ids into the writer's nonce. A remaining copy then proves that
 * the released topics are its siblings, and not topics that a client has created.
 */
import { createHash } from 'node:crypto'
import type { CopyWriter } from '../../config/copy-writer.js'

export interface RestoreIdentity {
  readonly backup: string
  /** The text of --at. */
  readonly at?: string
  /** The time at which the records are cut, in Unix ms. */
  readonly cut?: string
  /** For a cut: a hash of the topics' names, because the set of topics decides which transactions are aborted. */
  readonly topics?: string
  /** With --as: the topic's name in the backup. */
  readonly from?: string
  readonly factor?: string
  readonly keep?: string
}

export function formatIdentity(identity: RestoreIdentity): string {
  return new URLSearchParams({ ...identity }).toString()
}

/** Returns null if the writer is not that of a restore. */
export function parseIdentity(writer: CopyWriter | undefined): RestoreIdentity | null {
  return writer?.kind === 'restore' ? { backup: '', ...Object.fromEntries(new URLSearchParams(writer.name)) } : null
}

export function hashSet(texts: readonly string[]): string {
  return createHash('sha256').update(texts.toSorted().join()).digest('hex').slice(0, 16)
}

export function sealWriter(writer: CopyWriter, topicIds: readonly string[]): CopyWriter {
  return { ...writer, nonce: hashSet(topicIds) + writer.nonce }
}

export function areSealed(writers: readonly CopyWriter[], topicIds: readonly string[]): boolean {
  const seal = hashSet(topicIds)
  return writers.length > 0 && writers.every(({ nonce }) => nonce.startsWith(seal))
}
