/** Judges from a report of the voters' links whether they could elect another leader. */
import { ApiError } from '#protocol/errors.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import { LINK_REPORT_TAG, type LinkReport, type VoterLink } from '#protocol/ottla/voter-links-tag.js'

/** Reads the voter connectivity report from a response. The report is empty if the tag is missing or invalid. */
export function readLinkReport(response: Tagged): LinkReport {
  try {
    const report = LINK_REPORT_TAG.read(response)
    if (report !== null) return report
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
  }
  return { links: [], refused: [] }
}

/**
 * Returns the broken connections among `voters`. A voter that is unreachable or runs Kafka sends no report.
 * Such a voter is assumed to have the same problems as the leader, and no alternative addresses.
 */
export function brokenLinks({ links }: LinkReport, leader: number, voters: readonly number[]): VoterLink[] {
  return voters.flatMap(from => {
    const own = links.filter(link => link.from === from)
    const assumed = links.filter(link => link.from === leader).map(link => ({ ...link, from, detour: null }))
    return (own.length > 0 ? own : assumed).filter(
      ({ to, problem, detour }) => to !== from && voters.includes(to) && problem !== null && detour === null,
    )
  })
}

/** Whether at least `count` voters can all reach each other, as an election requires. */
export function hasConnectedGroup(voters: readonly number[], broken: readonly VoterLink[], count: number): boolean {
  if (voters.length < count) return false
  const link = broken.find(({ from, to }) => voters.includes(from) && voters.includes(to))
  if (link === undefined) return true
  return [link.from, link.to].some(left =>
    hasConnectedGroup(
      voters.filter(id => id !== left),
      broken,
      count,
    ),
  )
}

export function describeLink({ from, to, address, problem }: VoterLink): string {
  return `Node ${from} does not reach node ${to} at ${address}: ${problem}.`
}
