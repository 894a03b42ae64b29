import { withBarriers } from './barriers.js'
import { compressedSteps } from './compressed.js'
import { configSteps } from './configs.js'
import { consumerPermissionSteps } from './consumer/permissions.js'
import { consumerGroupSteps } from './consumer/script.js'
import { deadLetterSteps } from './dead-letters.js'
import { groupSteps } from './groups.js'
import { oddSteps } from './odd.js'
import { recordSteps } from './records.js'
import { repeatedSteps } from './repeated.js'
import { aclSteps, disabledAclSteps } from './security/acls.js'
import { loginSteps } from './security/logins.js'
import { permissionSteps } from './security/permissions.js'
import { quotaSteps } from './security/quotas.js'
import { scramSteps } from './security/scram.js'
import { tokenSteps } from './security/tokens.js'
import { serverSteps } from './server.js'
import { securedShareFetchSteps, shareFetchSteps } from './share-fetch/script.js'
import { shareGroupAclSteps, shareGroupSteps } from './share-groups.js'
import { shareStateSteps } from './share-state.js'
import { markers, type Step } from './step.js'
import { securedStreamsSteps, streamsSteps } from './streams/script.js'
import { telemetrySteps } from './telemetry.js'
import { deletionSteps, topicSteps } from './topics.js'
import { transactionSteps } from './transactions/script.js'

type Parts = Readonly<Record<string, (isShort: boolean) => Step[]>>

/** The parts in their order. Some need topics of earlier parts. */
const parts: Parts = {
  server: serverSteps,
  topics: topicSteps,
  records: recordSteps,
  compressed: compressedSteps,
  configs: configSteps,
  groups: groupSteps,
  'share-groups': shareGroupSteps,
  odd: oddSteps,
  repeated: repeatedSteps,
  transactions: transactionSteps,
  consumer: consumerGroupSteps,
  streams: streamsSteps,
  'share-fetch': shareFetchSteps,
  'no-authorizer': disabledAclSteps,
  'share-state': shareStateSteps,
  'dead-letters': deadLetterSteps,
  telemetry: telemetrySteps,
  deletions: deletionSteps,
}

/** The parts for brokers with SASL and an authorizer. Each can run alone, and leaves no ACLs behind. */
const securedParts: Parts = {
  scram: scramSteps,
  tokens: tokenSteps,
  quotas: quotaSteps,
  acls: aclSteps,
  permissions: permissionSteps,
  'secured-streams': securedStreamsSteps,
  'secured-share-fetch': securedShareFetchSteps,
  'secured-consumer': consumerPermissionSteps,
  'secured-share-groups': shareGroupAclSteps,
  logins: loginSteps,
}

/** The parts of each script. Each script runs against its own brokers. */
const scripts = { plain: parts, secured: securedParts }
export type ScriptName = keyof typeof scripts

/** The names by which parts can be selected. The name of a script selects all parts of that script. */
export const PART_NAMES = Object.keys({ ...scripts, ...parts, ...securedParts })

/** Returns the chosen parts of a script: valid and invalid requests of every API at every version boundary. */
export function script(name: ScriptName, chosen: readonly string[], isShort: boolean): Step[] {
  Object.assign(markers, { acl: 0, streams: 0 })
  const own = scripts[name]
  const names = chosen.flatMap(one => (one === name ? Object.keys(own) : [one]))
  const steps = withBarriers(names.flatMap(one => own[one]?.(isShort) ?? []))
  return name === 'secured' ? steps.map(step => ({ user: 'admin', ...step })) : steps
}
