import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { hashMapOrder, javaHash } from '../../base/java-order.js'
import type { MetadataImage } from '../../metadata/image.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS, scramKeys } from '../../metadata/scram-keys.js'
import { type Command, type ItemError, itemError, NO_ERROR, USER_RECORDS_MAX } from '../command.js'
import { removeTokensOf } from './delegation-tokens.js'

type Change = AlterUserScramCredentialsRequest['deletions' | 'upsertions'][number]

/** The maximum salt size. It is limited because any client that knows the user name gets the salt before login. */
const SALT_BYTES_MAX = 1024
const TWICE = itemError(ErrorCode.DUPLICATE_RESOURCE, 'A user credential cannot be altered twice in the same request')

/**
 * Alters SCRAM credentials. Each user may appear only once, and succeeds or fails independently. A user who loses its
 * last credential also loses its delegation tokens, with which it could otherwise log in for days.
 */
export function alterScramCredentials(
  request: AlterUserScramCredentialsRequest,
): Command<AlterUserScramCredentialsResponse> {
  return context => {
    const { image } = context
    const changes: readonly Change[] = [...request.deletions, ...request.upsertions]
    if (changes.length > USER_RECORDS_MAX) {
      throw new ApiError(ErrorCode.POLICY_VIOLATION, `A request can alter at most ${USER_RECORDS_MAX} credentials.`)
    }
    const records = new Map<string, MetadataRecord>()
    const errors = new Map<string, ItemError>()
    for (const change of changes) {
      if (errors.has(change.name)) continue
      const result = records.delete(change.name) ? TWICE : buildCredentialRecord(change, image)
      if ('errorCode' in result) errors.set(change.name, result)
      else records.set(change.name, result)
    }
    const accepted = (asked: readonly Change[]) => asked.map(({ name }) => name).filter(name => records.has(name))
    const results = [accepted(request.deletions), accepted(request.upsertions), [...errors.keys()]]
      .flatMap(users => hashMapOrder(users, javaHash))
      .map(user => ({ user, ...(errors.get(user) ?? NO_ERROR) }))
    const deleted = accepted(request.deletions).filter(
      name => SCRAM_MECHANISMS.filter(({ type }) => image.scram.credential(type, name) !== undefined).length === 1,
    )
    const tokens = removeTokensOf(new Set(deleted.map(name => `User:${name}`)), context)
    return { records: [...tokens, ...records.values()], response: { results } }
  }
}

function buildCredentialRecord(change: Change, image: MetadataImage): MetadataRecord | ItemError {
  const { name, mechanism } = change
  const unacceptable = (message: string): ItemError => itemError(ErrorCode.UNACCEPTABLE_CREDENTIAL, message)
  if (!metadataAllows(image.features.metadataVersion, 'scram')) {
    return itemError(ErrorCode.UNSUPPORTED_VERSION, 'The current metadata.version does not support SCRAM')
  }
  if (name === '') return unacceptable('Username must not be empty')
  const scram = SCRAM_MECHANISMS.find(({ type }) => type === mechanism)
  if (scram === undefined) return itemError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, 'Unknown SCRAM mechanism')
  if (!('salt' in change)) {
    return image.scram.credential(mechanism, name) === undefined
      ? itemError(ErrorCode.RESOURCE_NOT_FOUND, 'Attempt to delete a user credential that does not exist')
      : { type: 'RemoveUserScramCredentialRecord', version: 0, value: { name, mechanism } }
  }
  const { salt, saltedPassword, iterations } = change
  if (iterations < SCRAM_ITERATIONS_MIN) return unacceptable('Too few iterations')
  if (iterations > SCRAM_ITERATIONS_MAX) return unacceptable('Too many iterations')
  if (saltedPassword.length === 0) return unacceptable('Salted password must not be empty')
  if (salt.length > SALT_BYTES_MAX) return unacceptable(`Salt must not be longer than ${SALT_BYTES_MAX} bytes`)
  const { storedKey, serverKey } = scramKeys(scram, saltedPassword)
  const value = { name, mechanism, salt, storedKey, serverKey, iterations }
  return { type: 'UserScramCredentialRecord', version: 0, value }
}
