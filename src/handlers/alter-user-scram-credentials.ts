import { ErrorCode } from '#protocol/errors.js'
import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { type CredentialChange, FORCE_TAG } from '#protocol/ottla/node-logins-tag.js'
import { alterScramCredentials } from '../controller/access/scram-credentials.js'
import { USER_RECORDS_MAX } from '../controller/command.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { SCRAM_MECHANISMS, scramKeys } from '../metadata/scram-keys.js'
import { clusterHandler, type Handler, permissionsOf } from '../request/handler.js'
import { ROTATION_GUIDE } from '../security/node-login.js'
import { forwarded } from './support/forwarded.js'
import type { NodeLoginsServices } from './support/node-logins.js'

const alter = clusterHandler(
  AlterUserScramCredentials,
  'ALTER',
  ({ controller }: { readonly controller: ControllerRequests }, request) =>
    controller.run(alterScramCredentials(request), { untilPublished: true }),
)

/**
 * AlterUserScramCredentials 0.
 * Behaviour: the controller stores keys that it derives from the salted password. A new password leaves connections
 *            open, but a deletion closes them (see `RevokedLogins`). Unlike in Kafka, a change that would lock a node
 *            out gets POLICY_VIOLATION, unless the request has `FORCE_TAG`.
 * Needs:     ALTER on the cluster.
 */
export const alterUserScramCredentials = withoutLockouts(alter)

/** The handler for broker listeners. */
export const forwardedAlterUserScramCredentials = withoutLockouts(forwarded(alter))

/**
 * Refuses the changes that would lock a node out, and passes the others to `inner`. The controller cannot make this
 * check in its command, because only a node itself knows its password.
 */
function withoutLockouts<Services>(inner: Handler<Services>): Handler<Services & NodeLoginsServices> {
  return {
    api: AlterUserScramCredentials,
    handle: async (services, received: AlterUserScramCredentialsRequest, context) => {
      const request = copyRequest(received)
      const { deletions, upsertions } = request
      const { nodeLogins } = services
      // `inner` refuses a request that is too large or not allowed. A check would let such a client test passwords.
      const isChecked =
        nodeLogins !== undefined &&
        !FORCE_TAG.isIn(request) &&
        deletions.length + upsertions.length <= USER_RECORDS_MAX &&
        permissionsOf(services, inner.api, context).allowsQuietly('ALTER', 'CLUSTER')
      const lockouts = isChecked ? await nodeLogins.findLockouts(listChanges(request), !context.isForwarded) : []
      if (lockouts.length === 0) return inner.handle(services, request, context)

      const refused = new Map(lockouts.map(change => [change.user, change]))
      const isKept = ({ name }: { readonly name: string }) => !refused.has(name)
      const rest = { deletions: deletions.filter(isKept), upsertions: upsertions.filter(isKept) }
      const response: AlterUserScramCredentialsResponse = await inner.handle(services, rest, context)
      return { ...response, results: [...(response.results ?? []), ...[...refused.values()].map(refuse)] }
    },
  }
}

function listChanges({ deletions, upsertions }: AlterUserScramCredentialsRequest): CredentialChange[] {
  const none = Buffer.alloc(0)
  return [
    ...deletions.map(({ name: user, mechanism }) => ({ user, mechanism, iterations: 0, salt: none, storedKey: none })),
    ...upsertions.flatMap(({ name: user, mechanism, iterations, salt, saltedPassword }) => {
      const scram = SCRAM_MECHANISMS.find(({ type }) => type === mechanism)
      if (scram === undefined || iterations === 0) return []
      return { user, mechanism, iterations, salt, storedKey: scramKeys(scram, saltedPassword).storedKey }
    }),
  ]
}

function refuse({ user, iterations }: CredentialChange) {
  const [change, command] = iterations === 0 ? ['Deleting it', 'delete'] : ['Changing it', 'set']
  const errorMessage =
    `Nodes of this cluster log in to each other with this password. ${change} would lock them out. ` +
    `First move the nodes to another user: ${ROTATION_GUIDE}. ` +
    `To accept an outage instead, use \`ottla users ${command} --force\`.`
  return { user, errorCode: ErrorCode.POLICY_VIOLATION, errorMessage }
}

/** Copies the salts and passwords of a request, because they are views of the receive buffer, which is reused. */
function copyRequest(request: AlterUserScramCredentialsRequest): AlterUserScramCredentialsRequest {
  return {
    deletions: request.deletions,
    upsertions: request.upsertions.map(item => ({
      ...item,
      salt: Buffer.from(item.salt),
      saltedPassword: Buffer.from(item.saltedPassword),
    })),
    ...(FORCE_TAG.isIn(request) && FORCE_TAG.request),
  }
}
