import { pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { batches } from '../../../base/lists.js'
import { STANDARD_AUTHORIZER } from '../../../config/authorizer.js'
import { USER_RECORDS_MAX } from '../../../controller/command.js'
import { metadataAllows } from '../../../metadata/metadata-version.js'
import {
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  scramKeys,
  textSalt,
} from '../../../metadata/scram-keys.js'
import { expectAccepted } from '../data/create-topics.js'
import type { Operation } from '../data/operation.js'
import type { Seed, SeedUser } from './seed.js'

/** Throws TypeError if the cluster cannot store the users or ACLs. */
export function checkAccess({ image, config }: Operation, { users, acls, place }: Seed): void {
  const { metadataVersion } = image.features
  if (users.length > 0 && !metadataAllows(metadataVersion, 'scram')) {
    throw place.at('users').error('the metadata.version of the cluster is too old for SCRAM')
  }
  if (acls.length > 0 && config.get('authorizer.class.name') === '') {
    throw place.at('acls').error(`ACLs need an authorizer: set authorizer.class.name=${STANDARD_AUTHORIZER}`)
  }
  const ranged = acls.find(({ creation }) => creation.host.includes('/'))
  if (ranged !== undefined && !metadataAllows(metadataVersion, 'aclAddressRanges')) {
    throw ranged.place.at('host').error('the metadata.version of the cluster is too old for address ranges')
  }
}

/** Stores the ACLs and then the users. In this order, no user can log in before their rules apply. */
export async function applyAccess(operation: Operation, { users, acls }: Seed): Promise<void> {
  for (const some of batches(acls, USER_RECORDS_MAX)) {
    await operation.retry(async () => {
      // Repeating this is safe, because the controller skips ACLs that exist.
      const { results } = await operation.callController(CreateAcls, { creations: some.map(acl => acl.creation) })
      for (const [index, result] of results.entries()) expectAccepted(result, some[index]!.place)
    })
  }
  for (const mechanism of SCRAM_MECHANISMS) await mapConcurrently(users, user => storeUser(operation, user, mechanism))
}

async function storeUser(
  operation: Operation,
  { name, password, place }: SeedUser,
  mechanism: ScramMechanism,
): Promise<void> {
  const { type, bytes, hash } = mechanism
  const salted = (salt: Uint8Array, iterations: number) => promisify(pbkdf2)(password, salt, iterations, bytes, hash)
  const stored = operation.image.scram.credential(type, name)
  if (stored && scramKeys(mechanism, await salted(stored.salt, stored.iterations)).storedKey.equals(stored.storedKey))
    return
  // Derive the salt, so that nodes that apply the seed at the same time store the same credential.
  const salt = textSalt(`${operation.node.clusterId} ${type} ${name}`)
  const iterations = SCRAM_ITERATIONS_MIN
  const upsertions = [{ name, mechanism: type, iterations, salt, saltedPassword: await salted(salt, iterations) }]
  operation.restartTimeout()
  await operation.retry(async () => {
    const { results } = await operation.callController(AlterUserScramCredentials, { deletions: [], upsertions })
    expectAccepted(results[0]!, place)
  })
}
