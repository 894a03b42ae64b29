import { type Finding, listed } from './finding.js'

/** `foreignNodes` are those that the active controller has turned away in the last hour. */
export function* historyFindings(foreignNodes: readonly number[]): Generator<Finding> {
  if (foreignNodes.length === 0) return
  yield {
    id: 'other-history',
    severity: 'error',
    problem:
      `These nodes have another history of the metadata than the active controller: ${listed(foreignNodes)}. ` +
      'They may have topics and records that the running cluster lacks.',
    fix:
      'Delete no data yet. Check that each voter runs with its own, current volume, and read the logs of these ' +
      'nodes. See "Another history" in docs/operate/quorum.md.',
  }
}
