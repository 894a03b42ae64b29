import type { IoMode } from '#storage/directory-io.js'
import { SeededRandom } from '../support/random.js'

/** One mode for all nodes, a mode that the seed draws for each node, or inline I/O on ideal devices. */
export type IoChoice = IoMode | 'mixed' | 'no'

const MODES: readonly IoMode[] = ['inline', 'adaptive', 'adaptive', 'queued', 'queued']

export interface NodeIoPlan {
  /** `log.dir.io.mode`. */
  readonly mode: IoMode
  /** Whether the system tells which bytes are in the page cache (`File.readCached`). */
  readonly tellsCached: boolean
}

/** The devices, page caches and name servers of a run. */
export interface IoPlan {
  readonly nodes: readonly NodeIoPlan[]
  /** Additional faults, with weights. */
  readonly faults: ReadonlyMap<string, number>
  /** `log.segment.delete.delay.ms`. With the default of a minute, few runs would remove a file. */
  readonly deleteDelayMs: number
  /** Whether the run ends with a stall in the otherwise healthy cluster. */
  readonly hasDrill: boolean
}

export const IO_FAULTS = [
  'slow directory',
  'directory stalls',
  'several directories stall',
  'late write error',
  'crash during a stall',
  'cold cache',
  'slow name',
]

export function ioChoiceOf(text: string): IoChoice {
  const choice = [...MODES, 'mixed' as const, 'no' as const].find(each => each === text)
  if (choice === undefined) throw new Error(`expected inline, adaptive, queued, mixed or no, but got '${text}'`)
  return choice
}

/** It has its own generator, so that the rest of a seed's plan is the same with every choice. */
export function drawIo(seed: number, nodes: number, choice: IoChoice, hasDrill: boolean | null): IoPlan | null {
  if (choice === 'no') return null
  const random = new SeededRandom(Math.imul(seed + 23, 0x2c1b3c6d) >>> 0)
  const faults = new Map<string, number>()
  for (const fault of IO_FAULTS) if (random.below(5) > 1) faults.set(fault, 1 + random.below(4))
  const isDrillDrawn = random.below(3) === 0
  const drawNode = (): NodeIoPlan => {
    const drawn = random.pick(MODES)
    return { mode: choice === 'mixed' ? drawn : choice, tellsCached: random.below(3) > 0 }
  }
  const plans = Array.from({ length: nodes }, drawNode)
  return { faults, hasDrill: hasDrill ?? isDrillDrawn, nodes: plans, deleteDelayMs: random.pick([0, 1000, 60_000]) }
}
