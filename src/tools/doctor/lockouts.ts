/** Reports the nodes that cannot log in to the others, or could not after a restart. */

import type { NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import { groupBy, sortedBy } from '../../base/lists.js'
import { nodesText, printable } from '../../runtime/text.js'
import { ageText, type Finding, newWarning, type Subject, sentenceStart, subjectsOfNode } from './finding.js'

/** Reports what running nodes say about themselves. Nodes with the same problem share a finding. */
export function lockoutFindings(reports: readonly NodeLoginsReport[]): Finding[] {
  const lockouts = reports.flatMap(({ nodeId, lockouts }) => lockouts.map(lockout => ({ ...lockout, nodeId })))
  return [...groupBy(lockouts, ({ problem }) => problem)].map(([problem, same]) => {
    const nodes = sentenceStart(nodesText(same.map(({ nodeId }) => nodeId)))
    return newWarning('node-locked-out', {
      problem: `${nodes} could not come back after a restart. ${problem}`,
      fix: same[0]!.fix,
    })
  })
}

/** Explains the absence of a node by a login that another node has refused. Returns null if there was none. */
export function refusalFinding(id: number, reports: readonly NodeLoginsReport[], isVoter: boolean): Finding | null {
  const refusals = reports.flatMap(({ nodeId: by, refusals }) => refusals.map(refusal => ({ ...refusal, by })))
  const [latest] = sortedBy(
    refusals.filter(({ nodeId }) => nodeId === id),
    ({ ageMs }) => ageMs,
  )
  if (latest === undefined) return null
  const { by, listener, address, reason, ageMs } = latest
  const quorum: Subject[] = isVoter ? ['quorum'] : []
  return newWarning('node-login-failed', {
    problem:
      `Node ${id} cannot join the cluster, because its login is refused. Node ${by} refused it ${ageText(ageMs)} ago, ` +
      `from ${address} on listener ${listener}: ${printable(reason)}.`,
    fix:
      `Put credentials that the other nodes accept into the sasl.jaas.config of that listener on node ${id}, and ` +
      'restart it. If its SCRAM password was changed by mistake, set the old one again with `ottla users set`.',
    explains: [...subjectsOfNode(id), ...quorum],
  })
}
