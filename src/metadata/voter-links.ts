/**
 * A private tagged field of DescribeQuorum that reports which voters can reach each other. Followers call each other
 * only during an election, so a wrong address would otherwise go unnoticed until the leader stops. A node probes the
 * other voters and adds the field only if the request has the tag too.
 */

import { ApiError } from '#protocol/errors.js'
import { privateMessageTag, privateTag, type Tagged } from '#protocol/ottla/private-tag.js'
import { array, int32, message, string, struct } from '#protocol/schema.js'

/** The result of one voter's attempt to reach another. */
export interface VoterLink {
  readonly from: number
  readonly to: number
  /** The address that was probed: the one in the voter set, or the advertised address if `to` is the leader. */
  readonly address: string
  /** Why `to` is not reachable at `address`; null if it is. */
  readonly problem: string | null
  /** Another address at which voter `from` can reach voter `to` when `address` fails; null if there is none. */
  readonly detour: string | null
}

/** A voter's advertised address that the leader refused to store, because the voter did not answer there. */
export interface RefusedAddress {
  readonly voter: number
  readonly address: string
  readonly problem: string
}

export interface LinkReport {
  readonly links: readonly VoterLink[]
  readonly refused: readonly RefusedAddress[]
}

/** The scope of a connectivity report: one voter's 'own' links, or 'all' links as collected by the leader. */
export type LinkScope = (typeof SCOPES)[number]

const TAG = 30_020
const SCOPES = ['own', 'all'] as const
const Report = message({
  name: 'VoterLinks',
  versions: '0',
  flexible: '0+',
  fields: {
    links: array(
      struct({ from: int32, to: int32, address: string, problem: string.nullable(), detour: string.nullable() }),
    ),
    refused: array(struct({ voter: int32, address: string, problem: string })),
  },
})
const REPORT_TAG = privateMessageTag(TAG, Report)
const SCOPE_TAG = privateTag<LinkScope>(TAG, {
  encode: scope => Uint8Array.of(SCOPES.indexOf(scope)),
  decode: data => SCOPES[data[0] ?? -1] ?? null,
})

/** Builds the tagged fields with which a DescribeQuorum request asks for the link report. */
export function askForLinks(scope: LinkScope): Tagged {
  return SCOPE_TAG.write(scope)
}

/** Reads the scope of the voter connectivity report that a request asks for; null if it asks for none. */
export function readLinkScope(request: Tagged): LinkScope | null {
  return SCOPE_TAG.read(request)
}

export function writeLinkReport(report: LinkReport): Tagged {
  return REPORT_TAG.write(report)
}

/** Reads the voter connectivity report from a response. The report is empty if the tag is missing or invalid. */
export function readLinkReport(response: Tagged): LinkReport {
  try {
    const report = REPORT_TAG.read(response)
    if (report !== null) return report
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
  }
  return { links: [], refused: [] }
}

/**
 * Returns the broken connections among `voters`. A voter that is unreachable or runs an older version sends no report.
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
