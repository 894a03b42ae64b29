/** What a seed must know about users and ACLs, beyond its plan. */
import { mapConcurrently } from '../../../base/concurrency.js'
import { STANDARD_AUTHORIZER } from '../../../config/authorizer.js'
import { metadataAllows } from '../../../metadata/metadata-version.js'
import { scramKeys, toUpsertion } from '../../../metadata/scram-keys.js'
import { type InputUser, readPassword } from '../../../tools/apply/file/user-input.js'
import type { Operation } from '../data/operation.js'
import type { Seed } from './seed.js'

/** Throws TypeError if the cluster cannot store the users or ACLs. */
export function checkAccess({ image, config }: Operation, { users, acls, place }: Seed): void {
  const { metadataVersion } = image.features
  if (users.length > 0 && !metadataAllows(metadataVersion, 'scram')) {
    throw place.at('users').error('the metadata.version of the cluster is too old for SCRAM')
  }
  if (acls.length > 0 && config.get('authorizer.class.name') === '') {
    throw place.at('acls').error(`ACLs need an authorizer: set authorizer.class.name=${STANDARD_AUTHORIZER}`)
  }
  const ranged = acls.find(({ acl }) => acl.host.includes('/'))
  if (ranged !== undefined && !metadataAllows(metadataVersion, 'aclAddressRanges')) {
    throw ranged.place.at('host').error('the metadata.version of the cluster is too old for address ranges')
  }
}

/** Finds the users whose stored password is not that of the seed. A password that is not available is not compared. */
export async function findOtherPasswords({ image }: Operation, users: readonly InputUser[]): Promise<Set<InputUser>> {
  const found = new Set<InputUser>()
  await mapConcurrently(users, async user => {
    const password = await Promise.try(readPassword, user).catch(() => null)
    for (const mechanism of user.mechanisms) {
      const stored = image.scram.credential(mechanism.type, user.name)
      if (password === null || stored === undefined) continue
      const { saltedPassword } = await toUpsertion(user.name, password, mechanism, stored.iterations, stored.salt)
      if (!scramKeys(mechanism, saltedPassword).storedKey.equals(stored.storedKey)) found.add(user)
    }
  })
  return found
}
