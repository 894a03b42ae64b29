import { ErrorCode } from '#protocol/errors.js'
import { DescribeUserScramCredentials } from '#protocol/messages/describe-user-scram-credentials.js'
import { hashMapOrder, javaHash } from '../base/java-order.js'
import { duplicatesIn, unique } from '../base/lists.js'
import type { MetadataImage, ScramImage } from '../metadata/image.js'
import { SCRAM_MECHANISMS } from '../metadata/scram-keys.js'
import { handler } from '../request/handler.js'
import { DENIALS } from '../security/acl/authorizer.js'

/**
 * DescribeUserScramCredentials 0.
 * Behaviour: returns the mechanisms and iteration counts of the named users, or of all users if none is named. It never
 *            returns salts or keys.
 * Needs:     DESCRIBE on the cluster.
 */
export const describeUserScramCredentials = handler(
  DescribeUserScramCredentials,
  ({ metadata }: { readonly metadata: { readonly image: MetadataImage } }, request, _context, permissions) => {
    const asked = (request.users ?? []).map(({ name }) => name)
    if (!permissions.allows('DESCRIBE', 'CLUSTER')) {
      const denial = { errorCode: DENIALS.CLUSTER.errorCode, errorMessage: null }
      return { ...denial, results: asked.map(() => ({ user: '', ...denial, credentialInfos: [] })) }
    }
    const { scram } = metadata.image
    const duplicates = duplicatesIn(asked)
    const users = asked.length > 0 ? asked : SCRAM_MECHANISMS.flatMap(({ type }) => [...scram.users(type).keys()])
    const results = hashMapOrder(unique(users), javaHash).map(user => describeUser(scram, user, duplicates.has(user)))
    return { errorCode: ErrorCode.NONE, errorMessage: '', results }
  },
)

function describeUser(scram: ScramImage, user: string, isRepeated: boolean) {
  const refused = (errorCode: ErrorCode, why: string) => {
    return { user, errorCode, errorMessage: `${why}: ${user}`, credentialInfos: [] }
  }
  if (isRepeated) {
    return refused(
      ErrorCode.DUPLICATE_RESOURCE,
      'Cannot describe SCRAM credentials for the same user twice in a single request',
    )
  }
  const credentialInfos = SCRAM_MECHANISMS.flatMap(({ type }) => {
    const credential = scram.credential(type, user)
    return credential === undefined ? [] : [{ mechanism: type, iterations: credential.iterations }]
  })
  if (credentialInfos.length > 0) return { user, errorCode: ErrorCode.NONE, errorMessage: '', credentialInfos }
  return refused(ErrorCode.RESOURCE_NOT_FOUND, 'Attempt to describe a user credential that does not exist')
}
