import type { Millis } from '#src/runtime/ports.js'
import { SeededRandom } from '../../support/random.js'

/** The kinds of files that faults damage. Only 'metadata file' belongs to the metadata log. */
export const FILE_KINDS = [
  'segment',
  'index',
  'txnindex',
  'snapshot',
  'checkpoint',
  'partition.metadata',
  'integrity file',
  'metadata file',
] as const
export type FileKind = (typeof FILE_KINDS)[number]

export const HARMS = ['bit flipped', 'block zeroed', 'deleted', 'cut', 'swapped'] as const
export type Harm = (typeof HARMS)[number]

/** How many machines get damaged files and wrong clocks. */
export const FAULTY = ['one', 'several'] as const
export type Faulty = (typeof FAULTY)[number]

/** The plan for a run in which files are damaged and clocks are wrong. */
export interface DamagePlan {
  /** The mean time between two attempts to damage a file, ms. */
  readonly intervalMs: Millis
  /** The kinds of files to damage. A kind that is listed several times is chosen more often. */
  readonly kinds: readonly FileKind[]
  readonly harms: readonly Harm[]
  readonly faulty: Faulty
  /** The only node whose metadata log is damaged. If only one machine is faulty, it is this one. */
  readonly metadataNode: number
  /** Whether wall clocks are moved by years. */
  readonly movesClocks: boolean
  /** Whether the disks of `metadataNode` are nearly full until the faults end. */
  readonly isCramped: boolean
  /** Whether the cleaner runs often, and a client writes to the compacted topic of table.ts. */
  readonly hasTable: boolean
}

interface DrawnDamage {
  readonly damage: DamagePlan | null
  readonly options: readonly (readonly [name: string, value: string])[]
}

/**
 * Chooses which damage a seed's run injects. The choice has its own random number generator, so that it does not affect
 * the rest of the run's plan. Some runs get no damage but frequent scans by the scrubber, to check that the scrubber
 * does not report intact files as damaged.
 */
export function drawDamage(seed: number, nodes: number, wanted: boolean | Faulty | null): DrawnDamage {
  const random = new SeededRandom(Math.imul(seed + 43, 0x9e3779b1) >>> 0)
  const isDrawn = random.below(2) === 0
  const isScrubbed = random.below(3) === 0
  const scrubbing = [
    ['log.initial.task.delay.ms', '500'],
    ['log.scrub.interval.ms', String(random.pick([2000, 6000]))],
  ] as const
  if (nodes === 2 || !(wanted ?? isDrawn)) {
    return { damage: null, options: wanted === null && isScrubbed ? scrubbing : [] }
  }

  const weighted = <T>(all: readonly T[]): T[] => all.flatMap(one => Array<T>(random.below(3)).fill(one))
  const damage: Omit<DamagePlan, 'faulty' | 'isCramped' | 'hasTable'> = {
    intervalMs: random.pick([150, 500, 1500]),
    kinds: ['segment', 'segment', 'segment', ...weighted(FILE_KINDS)],
    harms: ['bit flipped', ...weighted(HARMS)],
    metadataNode: 1 + random.below(nodes),
    // A single node trusts its own clock, as Kafka does.
    movesClocks: random.below(2) === 0 && nodes > 1,
  }
  // Roll segments often, so that there are closed segments to damage. Run retention often too, so that the run notices
  // if a wrong clock makes a broker delete records too early.
  const rolling = random.below(4) > 0 ? ([['log.roll.ms', '2000']] as const) : []
  const compacting = [
    ['log.cleaner.backoff.ms', '1000'],
    ['log.cleaner.min.cleanable.ratio', '0.01'],
    ['log.cleaner.delete.retention.ms', String(random.pick([1000, 86_400_000]))],
  ] as const
  const cleaning = random.below(2) === 0 ? compacting : []
  const drawn = random.below(10) < 7 ? 'one' : 'several'
  const faulty = nodes === 1 ? 'one' : typeof wanted === 'string' ? wanted : drawn
  // Without the hold, a replica that is away misses tombstones, and must fetch its log again.
  const holding = random.below(2) === 0 ? ([['log.cleaner.tombstone.hold.ms', '0']] as const) : []
  const isCramped = random.below(6) === 0
  return {
    damage: { ...damage, faulty, isCramped, hasTable: cleaning.length > 0 },
    options: [...scrubbing, ...rolling, ...cleaning, ...holding, ['log.retention.check.interval.ms', '1000']],
  }
}
