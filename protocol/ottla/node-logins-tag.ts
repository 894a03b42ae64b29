/** Private tagged fields about the credentials with which nodes log in to each other. Apache Kafka ignores them. */

import { array, bytes, type DecodedFields, int8, int32, message, string, struct } from '../schema.js'
import { privateMessageTag, privateTag } from './private-tag.js'

const Report = message({
  name: 'NodeLogins',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The node that reports. */
    nodeId: int32,
    /** The SCRAM credentials with which it logs in. */
    logins: array(struct({ user: string, mechanism: string })),
    /** What would keep it from coming back after a restart. Both texts are whole sentences. */
    lockouts: array(struct({ problem: string, fix: string })),
    /**
     * The clients that it has refused, and that claimed to be nodes. A failed login has a `reason`. Otherwise the
     * client has logged in as `principal`, which lacks CLUSTER_ACTION.
     */
    refusals: array(
      struct({ nodeId: int32, listener: string, address: string, reason: string, ageMs: int32, principal: string }),
    ),
    /** The voters that are not among this voter's super users. They need that to form a quorum after a restart. */
    unlistedVoters: array(struct({ nodeId: int32, principal: string })),
  },
})

const Changes = message({
  name: 'CredentialChanges',
  versions: '0',
  flexible: '0+',
  fields: {
    /** A change with 0 iterations deletes the credential. */
    changes: array(struct({ user: string, mechanism: int8, iterations: int32, salt: bytes, storedKey: bytes })),
  },
})

export type NodeLoginsReport = DecodedFields<typeof Report.fields>
export type Lockout = NodeLoginsReport['lockouts'][number]
export type CredentialChange = DecodedFields<typeof Changes.fields>['changes'][number]

export const NODE_LOGINS_TAG = privateMessageTag(30_070, Report)
/** The request has planned changes of SCRAM credentials. The response has those that would lock the broker out. */
export const CREDENTIAL_CHECK_TAG = privateMessageTag(30_071, Changes)
/** Lets AlterUserScramCredentials change the credentials that nodes log in with. */
export const FORCE_TAG = privateTag<true>(30_070, { encode: () => new Uint8Array(0), decode: () => true })
