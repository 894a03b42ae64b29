/** Formats the output of `backup verify --against` and `mirror verify`. */
import type { Comparison } from '../../tools/transfer/compare/findings.js'
import { counted } from './table.js'
import type { Terminal } from './terminal.js'

export const DIFFERENT_STATUS = 4
const SHOWN_CHANGES_MAX = 20
const LOG_INTERVAL_MS = 60_000

/** Returns a function that shows progress. If the output is not a terminal, it prints a line once a minute. */
export function showProgress(terminal: Terminal): (records: number, share?: number) => void {
  const show = terminal.loggedProgress(LOG_INTERVAL_MS)
  return (records, share) =>
    show(`Compared ${counted(records, 'record')}${share === undefined ? '' : `, ${Math.floor(100 * share)} %`}`)
}

/** Lists the findings, with the most important ones last. `changeLabel` marks the differences that are allowed. */
export function describeComparison({ changed, unchecked, wrong }: Comparison, changeLabel: string, shownMax = 100) {
  const list = (label: string, texts: readonly string[], most: number) => [
    ...texts.slice(0, most).map(text => `${label}: ${text}`),
    ...(texts.length > most ? [`${label}: There are ${texts.length - most} more. To see them, add --json.`] : []),
  ]
  return [
    ...list(changeLabel, changed, SHOWN_CHANGES_MAX),
    ...list('Not checked', unchecked, shownMax),
    ...list('Wrong', wrong, shownMax),
  ]
}
