import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { alterScramCredentials } from '../controller/access/scram-credentials.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { clusterHandler, type Handler } from '../request/handler.js'
import { type ForwardingServices, forwarded } from './support/forwarded.js'

/**
 * AlterUserScramCredentials 0.
 * Behaviour: the controller stores keys that it derives from the salted password. Open connections stay logged in.
 * Needs:     ALTER on the cluster.
 */
export const alterUserScramCredentials = clusterHandler(
  AlterUserScramCredentials,
  'ALTER',
  ({ controller }: { readonly controller: ControllerRequests }, request) =>
    controller.run(alterScramCredentials(copyBytes(request)), { untilPublished: true }),
)

/** The handler for broker listeners. */
export const forwardedAlterUserScramCredentials: Handler<ForwardingServices> = {
  api: AlterUserScramCredentials,
  handle: (services, request, context) =>
    forwarded(alterUserScramCredentials).handle(services, copyBytes(request), context),
}

/** Copies the salts and passwords of a request, because they are views of the receive buffer, which is reused. */
function copyBytes({ deletions, upsertions }: AlterUserScramCredentialsRequest): AlterUserScramCredentialsRequest {
  return {
    deletions,
    upsertions: upsertions.map(item => ({
      ...item,
      salt: Buffer.from(item.salt),
      saltedPassword: Buffer.from(item.saltedPassword),
    })),
  }
}
