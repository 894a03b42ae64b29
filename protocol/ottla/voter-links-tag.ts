/**
 * A private tagged field of DescribeQuorum that reports which voters can reach each other. Followers call each other
 * only during an election, so a wrong address would otherwise go unnoticed until the leader stops. A node probes the
 * other voters and adds the field only if the request has the tag too.
 */

import { array, type DecodedFields, int32, message, string, struct } from '../schema.js'
import { privateMessageTag, privateTag } from './private-tag.js'

const Report = message({
  name: 'VoterLinks',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The result of each attempt of one voter to reach another. */
    links: array(
      struct({
        from: int32,
        to: int32,
        /** The address that was probed: the one in the voter set, or the advertised address if `to` is the leader. */
        address: string,
        /** Why `to` is not reachable at `address`; null if it is. */
        problem: string.nullable(),
        /** Another address at which voter `from` can reach voter `to` when `address` fails; null if there is none. */
        detour: string.nullable(),
      }),
    ),
    /** The advertised addresses that the leader refused to store, because their voters did not answer there. */
    refused: array(struct({ voter: int32, address: string, problem: string })),
  },
})
/** The scope of a connectivity report: one voter's 'own' links, or 'all' links as collected by the leader. */
const SCOPES = ['own', 'all'] as const

export type LinkReport = DecodedFields<typeof Report.fields>
export type VoterLink = LinkReport['links'][number]
export type RefusedAddress = LinkReport['refused'][number]
export type LinkScope = (typeof SCOPES)[number]

export const LINK_REPORT_TAG = privateMessageTag(30_020, Report)
export const LINK_SCOPE_TAG = privateTag<LinkScope>(30_020, {
  encode: scope => Uint8Array.of(SCOPES.indexOf(scope)),
  decode: data => SCOPES[data[0] ?? -1] ?? null,
})
