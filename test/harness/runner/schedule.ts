/** Decides which commands run at the same time. */

/**
 * What a suite needs of the machine.
 *
 *     first        runs before all others, so that a simple mistake fails early
 *     all-cpus     keeps all cores busy
 *     cpu          needs about one core
 *     waits        mostly waits
 *     background   does not depend on real time, so it gets only the time that the others leave
 *     alone        measures something that other processes would disturb
 */
export type Load = 'first' | 'all-cpus' | 'cpu' | 'waits' | 'background' | 'alone'

export interface Job {
  readonly load: Load
  readonly hasFixedPorts?: boolean
  /** The time that the job is expected to take at most, in seconds. */
  readonly budget: number
}

/** The start order by load. Jobs that need the whole machine start early, when they need not wait for other jobs. */
const RANK: Readonly<Record<Load, number>> = { first: 0, alone: 1, 'all-cpus': 2, cpu: 3, waits: 3, background: 3 }

/** Sorts jobs for `nextJob`. Long jobs come before short ones, so that all cores are busy until the end. */
export function inStartOrder<Item extends Job>(jobs: readonly Item[]): Item[] {
  const budgetOrder = (job: Job) => (job.load === 'first' ? 0 : -job.budget)
  return jobs.toSorted((a, b) => RANK[a.load] - RANK[b.load] || budgetOrder(a) - budgetOrder(b))
}

/** Returns how many of the machine's cores a job keeps from other jobs. */
export function coresOf({ load }: Job, cores: number): number {
  return { first: cores, alone: cores, 'all-cpus': cores, cpu: 1, background: 1, waits: 0.5 }[load]
}

/** Returns the job that should start now, if any. */
export function nextJob<Item extends Job>(
  waiting: readonly Item[],
  running: readonly Job[],
  cores: number,
): Item | undefined {
  const isExclusive = ({ load }: Job) => load === 'first' || load === 'alone'
  if (running.some(isExclusive)) return undefined
  if (waiting.some(isExclusive)) return running.length === 0 ? waiting.find(isExclusive) : undefined

  return waiting.find(job => {
    if (job.hasFixedPorts && running.some(other => other.hasFixedPorts)) return false
    // Background jobs count only against each other.
    const rivals = running.filter(other => (other.load === 'background') === (job.load === 'background'))
    return rivals.reduce((sum, other) => sum + coresOf(other, cores), coresOf(job, cores)) <= cores
  })
}
