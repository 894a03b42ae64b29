import { pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { batches } from '../../../base/lists.js'
import { STANDARD_AUTHORIZER } from '../../../config/authorizer.js'
import { hasAcl } from '../../../controller/access/create-acls.js'
import { USER_RECORDS_MAX } from '../../../controller/command.js'
import { type Acl, inWords } from '../../../kafka-client/admin/acls.js'
import { WILDCARD } from '../../../metadata/acl/acl-codes.js'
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
import { DELETED, markOf, type SeedHistory } from './seed-history.js'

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

/** Creates the new ACLs and then the new users. In this order, no user can log in before their rules apply. */
export async function applyAccess(operation: Operation, history: SeedHistory, { users, acls }: Seed): Promise<void> {
  const all = acls.map(({ creation: { resourcePatternType, ...rest }, place }) => {
    const acl = { ...rest, patternType: resourcePatternType }
    const { principal, host, resourceType, patternType, resourceName, permissionType, operation } = acl
    const mark = markOf('acl', principal, host, resourceType, patternType, resourceName, permissionType, operation)
    return { acl, creation: { ...rest, resourcePatternType }, place, mark }
  })
  const old = all.filter(({ mark }) => history.has(mark))
  const added = all.filter(({ mark }) => !history.has(mark))
  for (const { acl, place } of old)
    if (!hasAcl(operation.image.acls, acl)) history.report(place, DELETED, commandFor(acl))
  await history.add(old.map(({ mark }) => mark))
  for (const some of batches(added, USER_RECORDS_MAX)) {
    await operation.retry(async () => {
      // Repeating this is safe, because the controller skips ACLs that exist.
      const { results } = await operation.callController(CreateAcls, { creations: some.map(acl => acl.creation) })
      for (const [index, result] of results.entries()) expectAccepted(result, some[index]!.place)
    })
    await history.add(some.map(({ mark }) => mark))
  }
  await mapConcurrently(users, user => createUser(operation, history, user))
}

function commandFor(acl: Acl): string[] {
  const { principal, resourceType, name, pattern, permission, operation, host } = inWords([acl])[0]!
  const resource = resourceType === 'cluster' ? ['--cluster'] : [`--${resourceType}`, name]
  const flags = [...(pattern === 'prefixed' ? ['--prefixed'] : []), ...(host === WILDCARD ? [] : ['--host', host])]
  return [
    'acls',
    'create',
    '--principal',
    principal,
    `--${permission}`,
    '--operation',
    operation,
    ...resource,
    ...flags,
  ]
}

/** Stores the credentials of a new user. After a crash, that user may have one of them already. */
async function createUser(
  operation: Operation,
  history: SeedHistory,
  { name, password, place }: SeedUser,
): Promise<void> {
  const salted = ({ bytes, hash }: ScramMechanism, salt: Uint8Array, iterations: number) =>
    promisify(pbkdf2)(password, salt, iterations, bytes, hash)
  const mark = markOf('user', name)
  const isNew = !history.has(mark)
  const credentials = SCRAM_MECHANISMS.map(mechanism => ({
    mechanism,
    stored: operation.image.scram.credential(mechanism.type, name),
  }))
  const lacking = credentials.filter(({ stored }) => !stored)
  let difference =
    lacking.length > 0 && !isNew ? `${lacking.map(one => one.mechanism.name).join(', ')}: ${DELETED}` : null
  for (const { mechanism, stored } of credentials) {
    if (!stored) continue
    const { storedKey } = scramKeys(mechanism, await salted(mechanism, stored.salt, stored.iterations))
    if (!storedKey.equals(stored.storedKey)) difference = 'the user has another password, and keeps it'
  }

  if (difference !== null) history.report(place, difference, ['users', 'set', name])
  for (const { mechanism } of difference === null ? lacking : []) {
    // Derive the salt, so that nodes that apply the seed at the same time store the same credential.
    const salt = textSalt(`${operation.node.clusterId} ${mechanism.type} ${name}`)
    const iterations = SCRAM_ITERATIONS_MIN
    const saltedPassword = await salted(mechanism, salt, iterations)
    const upsertions = [{ name, mechanism: mechanism.type, iterations, salt, saltedPassword }]
    operation.restartTimeout()
    await operation.retry(async () => {
      const { results } = await operation.callController(AlterUserScramCredentials, { deletions: [], upsertions })
      expectAccepted(results[0]!, place)
    })
  }
  await history.add([mark])
}
