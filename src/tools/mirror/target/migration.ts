/** Converts between a state change as any version has stored it, and the current form. */

import { type Problem, textOf } from '../../transfer/report.js'
import type { Promotion } from '../types.js'
import type { Checkpoint, Heartbeat, HistoryRow, MirrorOrigin, StateChange } from './state.js'

type Lacking<T, Added extends keyof T> = Omit<T, Added> & Partial<Pick<T, Added>>

type StoredProblem = Omit<Problem, 'kind'> & { readonly kind: Problem['kind'] | 'records-skipped' }

/** Mirrors of 0.12.0 to 0.27.0 noted in `skippedBefore` that an even earlier mirror had skipped records. */
type StoredHistory = HistoryRow & { readonly skippedBefore?: number }

/** The format requires problems as sentences. `problemDetails` and `missingDetails` came with 0.12.0. */
export interface StoredChange extends Pick<StateChange, 'acls' | 'topics' | 'cuts' | 'progress' | 'offsets'> {
  readonly origin?: Lacking<MirrorOrigin, 'traits'>
  readonly checkpoint?: Lacking<Checkpoint, 'openProducers' | 'unprovenTables'>
  readonly heartbeat?: Lacking<Heartbeat, 'isCatchingUp' | 'waitsFor'>
  readonly histories?: readonly (readonly [string, StoredHistory | null])[]
  readonly problems?: readonly string[]
  readonly problemDetails?: readonly StoredProblem[]
  readonly promotion?: {
    readonly isSettled: boolean
    readonly result: Lacking<Omit<Promotion, 'missing'>, 'groupsAhead'> & {
      readonly missing: readonly string[]
      readonly missingDetails?: readonly StoredProblem[]
    }
  }
}

export function migrateChange(stored: StoredChange): StateChange {
  const { origin, checkpoint, heartbeat, histories, problems, problemDetails, promotion, ...unchanged } = stored
  return {
    ...unchanged,
    ...(origin && { origin: { traits: {}, ...origin } }),
    ...(checkpoint && { checkpoint: { openProducers: [], unprovenTables: [], ...checkpoint } }),
    ...(heartbeat && { heartbeat: { isCatchingUp: false, waitsFor: [], ...heartbeat } }),
    ...(histories && { histories: histories.map(([key, row]) => [key, row && migrateHistory(row)]) }),
    ...((problems || problemDetails) && { problems: migrateProblems(problems, problemDetails) }),
    ...(promotion && { promotion: migratePromotion(promotion) }),
  }
}

export function toStoredChange({ problems, promotion, ...unchanged }: StateChange): StoredChange {
  const storeResult = ({ missing, ...rest }: Promotion) => ({
    ...rest,
    missing: missing.map(textOf),
    missingDetails: missing,
  })
  return {
    ...unchanged,
    ...(problems && { problems: problems.map(textOf), problemDetails: problems }),
    ...(promotion && { promotion: { ...promotion, result: storeResult(promotion.result) } }),
  }
}

function migrateHistory({ skippedBefore, ...row }: StoredHistory): HistoryRow {
  if (skippedBefore === undefined) return row
  return { ...row, missing: { startOffset: 0, endOffset: Math.max(skippedBefore, row.missing?.endOffset ?? 0) } }
}

function migratePromotion({ isSettled, result }: NonNullable<StoredChange['promotion']>) {
  const { missing, missingDetails, ...rest } = result
  return { isSettled, result: { groupsAhead: [], ...rest, missing: migrateProblems(missing, missingDetails) } }
}

/** If both lists are there, the sentences decide, because a version without details leaves outdated ones in place. */
function migrateProblems(sentences: readonly string[] | undefined, stored: readonly StoredProblem[] = []): Problem[] {
  const details = stored.map(({ kind, ...rest }): Problem => {
    return { kind: kind === 'records-skipped' ? 'records-missing' : kind, ...rest }
  })
  const bySentence = new Map(details.map(one => [textOf(one), one]))
  const toProblem = (sentence: string): Problem => {
    // A sentence may end with the advice to delete the mirrored topic. That advice goes into `remedy`, which is not
    // shown at a failover, when the topic may hold the only copy of its records.
    const [text, remedy] = sentence.split(/ (?=To give the copy up and start again)/)
    return bySentence.get(sentence) ?? { kind: 'other', text: text!, ...(remedy && { remedy }) }
  }
  return sentences?.map(toProblem) ?? details
}
