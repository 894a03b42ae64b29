/** Reports the nodes that cannot log in to the others, or could not after a restart. */

import type { NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import { ascending, groupBy, sortedBy, unique } from '../../base/lists.js'
import { abridged, durationText, nodesText, printable } from '../../runtime/text.js'
import { type Finding, newWarning, type Subject, sentenceStart, subjectsOfNode } from './finding.js'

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

/** Reports the voters that can join a running quorum, but could not form a new one. */
export function unlistedVoterFindings(reports: readonly NodeLoginsReport[]): Finding[] {
  const unlisted = reports.flatMap(({ unlistedVoters }) => unlistedVoters)
  if (unlisted.length === 0) return []
  const nodes = nodesText(ascending(unique(unlisted.map(({ nodeId }) => nodeId))))
  const principals = abridged(unique(unlisted.map(({ principal }) => printable(principal))))
  const finding = newWarning('voter-not-super-user', {
    problem:
      'The quorum may not form again once most voters have stopped. Until it has formed, voters accept only super ' +
      `users, and super.users lacks ${principals}, the principal of ${nodes} on the controller listener.`,
    fix:
      'Add it to super.users on all voters, and restart them one by one. If it is User:ANONYMOUS, every client that ' +
      'does not authenticate becomes a super user too, so make the controller listener authenticate instead.',
  })
  return [finding]
}

/** Explains the absence of a node by a refused login or a denied request. Returns null if there was none. */
export function refusalFinding(id: number, reports: readonly NodeLoginsReport[], isVoter: boolean): Finding | null {
  const refusals = reports.flatMap(({ nodeId: by, refusals }) => refusals.map(refusal => ({ ...refusal, by })))
  const [latest] = sortedBy(
    refusals.filter(({ nodeId }) => nodeId === id),
    ({ ageMs }) => ageMs,
  )
  if (latest === undefined) return null
  const { by, listener, address, reason, ageMs, principal } = latest
  const quorum: Subject[] = isVoter ? ['quorum'] : []
  const explains = [...subjectsOfNode(id), ...quorum]
  if (principal !== '') {
    const who = printable(principal)
    return newWarning('node-login-failed', {
      problem:
        `Node ${id} cannot join the cluster, because ${who} lacks CLUSTER_ACTION. Node ${by} denies its requests ` +
        `from ${address} on listener ${listener}.`,
      fix:
        `Give node ${id} the credentials of a principal that is in super.users, and restart it. ` +
        `To use ${who}, first add it to super.users on all nodes, and restart them one by one.`,
      explains,
    })
  }
  return newWarning('node-login-failed', {
    problem:
      `Node ${id} cannot join the cluster, because its login is refused. Node ${by} refused it ${durationText(ageMs)} ago, ` +
      `from ${address} on listener ${listener}: ${printable(reason)}.`,
    fix:
      `Put credentials that the other nodes accept into the sasl.jaas.config of that listener on node ${id}, and ` +
      'restart it. If its SCRAM password was changed by mistake, set the old one again with `ottla users set`.',
    explains,
  })
}
