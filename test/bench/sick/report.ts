import { type Cells, formatCells } from '../cells.js'
import { ACTIVITIES } from './clients.js'
import type { Pause } from './pauses.js'
import type { Outcome } from './plan.js'

export const LEGEND =
  'The figures are the longest pause in seconds. "*" marks a client that was still waiting when the fault ended, ' +
  'and ">" one that was still waiting when the trial ended. ' +
  'The probe has one column for the partitions that the sick node only follows, and one for those that it ' +
  'leads. Each library has four figures: producer / consumers / offset commits / transactions. "After healing" has ' +
  'the longest pause of each client from then on. "Changes" counts leaders / ISRs / controller elections'

/** Clients wait between their requests, so a shorter pause at the end of a period does not mean that they are stuck. */
const STUCK_MS_MIN = 1000

function formatPause(pause: Pause): string {
  return formatLongest([pause])
}

export function headerOf(libraries: readonly string[]): Cells {
  return [
    'Fault',
    'Sick node',
    'Probe: follows',
    'Probe: leads',
    ...libraries,
    'After healing',
    'Changes',
    'Lost',
    'Duplicates',
  ]
}

/** Returns the cells of a row, from the probe on. */
export function cellsOf({ probe, during, after, changes, records }: Outcome, libraries: readonly string[]): Cells {
  const ofLibrary = (pauses: Outcome['during'], name: string) => ACTIVITIES.map(one => pauses[`${name} ${one}`]!)
  const longestAfter = libraries.map(name => ofLibrary(after, name).sort((a, b) => b.ms - a.ms)[0]!)
  const duplicates = Object.entries(records?.duplicates ?? {}).map(([topic, count]) => `${topic} ${count}`)
  return [
    formatPause(probe.followed),
    formatPause(probe.led),
    ...libraries.map(name => ofLibrary(during, name).map(formatPause).join(' / ')),
    [after.probe!, ...longestAfter].map(formatPause).join(' / '),
    `${changes.leaders} / ${changes.isrs} / ${changes.controllers}`,
    ...(records === null ? ['?', '?'] : [`${records.lost} of ${records.acknowledged}`, duplicates.join(', ') || 0]),
  ]
}

type Measured = Pick<Outcome, 'probe' | 'during' | 'after' | 'changes' | 'records'>

/** The table of RESULTS.md has one row for each fault. Only the column of the led partitions shows each trial. */
export function formatWorstCases(
  faults: ReadonlyMap<string, readonly Measured[]>,
  libraries: readonly string[],
): string {
  const rows = [...faults].map(([fault, trials]) => {
    const pausesOf = (library: string) =>
      trials.flatMap(({ during }) => ACTIVITIES.map(one => during[`${library} ${one}`]!))
    const most = (kind: 'leaders' | 'isrs' | 'controllers') => Math.max(...trials.map(({ changes }) => changes[kind]))
    const duplicates = trials.flatMap(({ records }) => Object.entries(records?.duplicates ?? {}))
    const lost = trials.map(({ records }) => records?.lost ?? Number.NaN)
    return [
      fault,
      formatLongest(trials.map(({ probe }) => probe.followed)),
      trials.map(({ probe }) => formatPause(probe.led)).join(', '),
      ...libraries.map(library => formatLongest(pausesOf(library))),
      formatLongest(trials.flatMap(({ after }) => Object.values(after))),
      `${most('leaders')} / ${most('isrs')} / ${most('controllers')}`,
      lost.some(Number.isNaN) ? '?' : Math.max(...lost),
      duplicates.sort((a, b) => b[1] - a[1])[0]?.join(' ') ?? 0,
    ]
  })
  return formatCells(
    headerOf(libraries).filter(title => title !== 'Sick node'),
    rows,
  )
}

/** A shorter pause also earns its mark: a longer fault or trial might have made it the longest. */
function formatLongest(pauses: readonly Pause[]): string {
  const long = pauses.filter(({ ms }) => ms >= STUCK_MS_MIN)
  const seconds = (Math.max(...pauses.map(({ ms }) => ms)) / 1000).toFixed(1)
  if (long.some(({ isOpen }) => isOpen)) return `>${seconds}`
  return long.some(({ isLate }) => isLate) ? `${seconds}*` : seconds
}

/** Lists the fault, the longest pauses and optionally the metadata changes in UTC, to compare them with the logs. */
export function formatTimeline(outcome: Outcome, changes: Outcome['changes']['timeline'] = []): string {
  const { startedAt, healedAt, victimId, controllerId, during, after } = outcome
  const clockOf = (at: number) => new Date(at).toISOString().slice(11, 23)
  const pauses = [...Object.entries(during), ...Object.entries(after)].map(([activity, pause]) => ({
    at: pause.from,
    what: `${activity} pauses for ${formatPause(pause)} s, until ${clockOf(pause.from + pause.ms)}: ${pause.track}`,
  }))
  const start = { at: startedAt, what: `FAULT on node ${victimId}; the active controller is node ${controllerId}` }
  return [start, { at: healedAt, what: 'HEALED' }, ...pauses, ...changes]
    .sort((a, b) => a.at - b.at)
    .map(({ at, what }) => `  ${clockOf(at)} ${((at - startedAt) / 1000).toFixed(2).padStart(6)}  ${what}\n`)
    .join('')
}
