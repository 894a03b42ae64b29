import { matches } from './source/selection.js'

const LISTED_MAX = 100
export const UNMATCHED_OFFSETS =
  'The group offsets may not match the saved transactions, so exactly-once applications may repeat or skip records.'

/** Programs match problems by these names, so they never change. docs/reference/copy-problems.md explains them. */
export type ProblemKind =
  | `source-${'unreachable' | 'hides-topics' | 'hides-groups'}`
  | `partition-${'unreadable' | 'stopped' | 'behind' | 'receiving'}`
  | `records-${'unread' | 'missing' | 'deleted' | 'overtaken' | 'lost-in-target' | 'after-checkpoint'}`
  | `${'topic' | 'group' | 'groups' | 'configs' | 'schemas' | 'security'}-not-copied`
  | `unproven-${'tombstones' | 'values' | 'transaction' | 'offsets'}`
  | `topic-${'unfinished' | 'left-out'}`
  | 'schemas-unknown'
  | 'transaction-open'
  | 'group-ahead'
  | 'staging-full'
  | 'task-failing'
  | 'other'

/** The topic, partition, group or offsets that a problem concerns. `endOffset` is exclusive. */
export interface ProblemSubject {
  readonly topic?: string
  readonly partition?: number
  readonly group?: string
  readonly producerId?: number
  readonly startOffset?: number
  readonly endOffset?: number
}

/** Something that a backup or a mirror lacks, or cannot prove to be consistent. */
export interface Problem extends ProblemSubject {
  readonly kind: ProblemKind
  readonly text: string
  /**
   * What the user can do about the problem while the source cluster still exists. It is not printed when a mirror is
   * promoted, that is, when mirroring ends and the target's topics become writable.
   */
  readonly remedy?: string
}

export function textOf({ text, remedy }: Problem): string {
  return remedy === undefined ? text : `${text} ${remedy}`
}

/** The problem of a share group whose start offsets are copied, but not the acknowledgements after them. */
export function describeRedelivery(group: string): Problem {
  return { kind: 'unproven-offsets', group, text: `Share group '${group}' may get acknowledged records again.` }
}

/** Returns only the `topic` and `partition` of an object, for use in a problem. */
export function partitionOf({ topic, partition }: Required<Pick<ProblemSubject, 'topic' | 'partition'>>) {
  return { topic, partition }
}

/** The flags with which a user tells a backup or mirror to tolerate certain problems. */
export interface Acceptances {
  /** The patterns of --allow-gaps. */
  readonly allowGaps?: readonly string[] | undefined
  /** The patterns of --allow-unknown-schemas. */
  readonly allowUnknownSchemas?: readonly string[] | undefined
  /** Whether `--without hidden` was given, which accepts that ACLs may hide topics and groups from the user. */
  readonly acceptsHidden?: boolean | undefined
}

export function allowsGaps({ allowGaps = [] }: Acceptances, topic: string): boolean {
  return allowGaps.some(pattern => matches(pattern, topic))
}

function isAccepted({ kind, topic = '' }: Problem, acceptances: Acceptances): boolean {
  if (kind === 'records-missing' || kind === 'records-deleted') return allowsGaps(acceptances, topic)
  if (kind === 'schemas-unknown') return acceptances.allowUnknownSchemas?.some(one => matches(one, topic)) ?? false
  return acceptances.acceptsHidden === true && (kind === 'source-hides-topics' || kind === 'source-hides-groups')
}

/** Collects problems and notes, without duplicates. Each list is cut to 100 entries and a count of the rest. */
export class Report {
  readonly #problems = new Map<string, Problem>()
  readonly #notes = new Set<string>()
  readonly #standingNotes = new Set<string>()
  readonly acceptances: Acceptances

  constructor(acceptances: Acceptances = {}) {
    this.acceptances = acceptances
  }

  get problems(): Problem[] {
    return limited([...this.#problems.values()], text => ({ kind: 'other', text }))
  }

  get notes(): string[] {
    return limited([...this.#notes], text => text)
  }

  get standingNotes(): string[] {
    return [...this.#standingNotes]
  }

  problem(kind: ProblemKind, text: string, rest: Omit<Problem, 'kind' | 'text'> = {}): void {
    this.add([{ kind, ...rest, text }])
  }

  add(problems: Iterable<Problem>): void {
    for (const problem of problems)
      if (!isAccepted(problem, this.acceptances)) this.#problems.set(problem.text, problem)
  }

  note(sentence: string): void {
    this.#notes.add(sentence)
  }

  /** Adds a note that describes a limit of the source and not an event, so that every run repeats it. */
  noteStanding(sentence: string): void {
    this.note(sentence)
    this.#standingNotes.add(sentence)
  }
}

function limited<T>(entries: T[], toEntry: (text: string) => T): T[] {
  const more = entries.length - LISTED_MAX
  return more > 0 ? [...entries.slice(0, LISTED_MAX), toEntry(`There are ${more} more.`)] : entries
}
