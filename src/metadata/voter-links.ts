/**
 * Which voter reaches which, in DescribeQuorum. Followers call each other only during an election, so a wrong address
 * stays unnoticed until the leader stops. The report is a tagged field far above Kafka's numbers. A node tries its
 * links and adds the field only if the request has the tag too.
 */

import { ProtocolError } from '#protocol/errors.js'
import { array, int32, message, string, struct } from '#protocol/schema.js'
import { privateMessageTag, privateTag, type Tagged } from '../base/private-tag.js'

/** The result of one voter's attempt to reach another. */
export interface VoterLink {
  readonly from: number
  readonly to: number
  /** The address of `to` in the voter set of `from`. For the leader, it is the address that the leader advertises. */
  readonly address: string
  /** What is wrong with that address; null if `to` answers there. */
  readonly problem: string | null
  /** Another address, at which `from` has found `to` despite the problem. */
  readonly detour: string | null
}

/** An advertised address that the leader does not store. */
export interface RefusedAddress {
  readonly voter: number
  readonly address: string
  readonly problem: string
}

export interface LinkReport {
  readonly links: readonly VoterLink[]
  readonly refused: readonly RefusedAddress[]
}

/** 'own' asks a voter for its links. 'all' asks the leader, which asks the other voters. */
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

/** The fields with which a request asks for the report. */
export function askForLinks(scope: LinkScope): Tagged {
  return SCOPE_TAG.write(scope)
}

/** Null if the request does not ask for the report. */
export function readLinkScope(request: Tagged): LinkScope | null {
  return SCOPE_TAG.read(request)
}

export function writeLinkReport(report: LinkReport): Tagged {
  return REPORT_TAG.write(report)
}

/** The report in a response. It is empty if the node does not know the tag. */
export function readLinkReport(response: Tagged): LinkReport {
  try {
    const report = REPORT_TAG.read(response)
    if (report !== null) return report
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
  }
  return { links: [], refused: [] }
}

/**
 * The links among `voters` that do not work. A voter that has not reported is expected to have the leader's problems,
 * and no detours: it is an older node, or the leader cannot reach it.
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

/** Whether `count` of the voters all reach each other. Then they elect a leader, whichever has the longest log. */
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
