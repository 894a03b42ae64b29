import type { Cells } from '../cells.js'
import { ACTIVITIES } from './clients.js'
import type { Pause } from './pauses.js'
import type { Outcome } from './plan.js'

export const LEGEND =
  'The figures are the longest pause in seconds. ">" marks a pause that lasted until the end of the fault or of the ' +
  'trial. The probe has one column for the partitions that the sick node only follows, and one for those that it ' +
  'leads. Each library has four figures: producer / consumers / offset commits / transactions. "After healing" has ' +
  'the longest pause of each client from then on. "Changes" counts leaders / ISRs / controller elections'

/** Clients wait between their requests, so a shorter pause at the end of a period does not mean that they are stuck. */
const STUCK_MS_MIN = 1000

function formatPause({ ms, isOpen }: Pause): string {
  return `${isOpen && ms >= STUCK_MS_MIN ? '>' : ''}${(ms / 1000).toFixed(1)}`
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
