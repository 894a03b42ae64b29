import { pbkdf2Sync } from 'node:crypto'
import type { MetadataRecord } from '../record.js'
import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  scramKeys,
  textSalt,
} from '../scram-keys.js'
import { StorageFormatError } from './format-error.js'

/**
 * Parses an `--add-scram` argument (KIP-900): `SCRAM-SHA-256=[name=alice,password=secret]`. `iterations` and `salt`
 * (base64) are optional, and `saltedpassword` (base64) can replace `password`. `freshSalt` seeds a missing salt.
 * Throws StorageFormatError.
 */
export function scramRecord(argument: string, freshSalt: () => Buffer): MetadataRecord {
  const { mechanism, fields } = parse(argument.trim())
  const take = (name: string): string | undefined => {
    const value = fields.get(name)
    fields.delete(name)
    return value
  }

  const name = take('name')
  if (name === undefined) throw new StorageFormatError("You must supply 'name' to add-scram")
  const givenSalt = take('salt')
  const iterationsText = take('iterations') ?? String(SCRAM_ITERATIONS_MIN)
  const password = take('password')
  const saltedPassword = take('saltedpassword')

  if (password === undefined && saltedPassword === undefined) {
    throw new StorageFormatError("You must supply one of 'password' or 'saltedpassword' to add-scram")
  }
  if (password === undefined && givenSalt === undefined) {
    throw new StorageFormatError("You must supply 'salt' with 'saltedpassword' to add-scram")
  }
  if (fields.size > 0)
    throw new StorageFormatError(`Unknown SCRAM configurations: ${[...fields.keys()].sort().join(', ')}`)

  const iterations = Number(iterationsText)
  if (!/^[+-]?\d+$/.test(iterationsText))
    throw new StorageFormatError(`Failed to parse iterations count: ${iterationsText}`)
  for (const [isOutside, bound] of [
    [iterations < SCRAM_ITERATIONS_MIN, `>= ${SCRAM_ITERATIONS_MIN}`],
    [iterations > SCRAM_ITERATIONS_MAX, `<= ${SCRAM_ITERATIONS_MAX}`],
  ] as const) {
    if (isOutside)
      throw new StorageFormatError(
        `The 'iterations' value must be ${bound} for add-scram using ${mechanism.name.replaceAll('-', '_')}`,
      )
  }

  const salt = givenSalt === undefined ? textSalt(freshSalt()) : base64(givenSalt, 'salt')
  const { hash, bytes } = mechanism
  const salted =
    password === undefined
      ? base64(saltedPassword!, 'saltedPassword')
      : pbkdf2Sync(password, salt, iterations, bytes, hash)
  const { storedKey, serverKey } = scramKeys(mechanism, salted)
  const value = { name, mechanism: mechanism.type, salt, storedKey, serverKey, iterations }
  return { type: 'UserScramCredentialRecord', version: 0, value }
}

/** The flag that adds a user, for messages. */
export function addScramFlag(mechanism: string, user: string): string {
  return `--add-scram '${mechanism}=[name=${/^[\w.@-]+$/.test(user) ? user : 'NAME'},password=...]'`
}

function parse(argument: string): { readonly mechanism: ScramMechanism; readonly fields: Map<string, string> } {
  const equals = argument.indexOf('=')
  if (equals < 0) throw new StorageFormatError('Failed to find equals sign in a SCRAM argument')
  const mechanismName = argument.slice(0, equals)
  const mechanism = SCRAM_MECHANISMS.find(({ name }) => name === mechanismName)
  if (mechanism === undefined)
    throw new StorageFormatError(`The add-scram mechanism ${mechanismName} is not supported.`)
  const text = argument.slice(equals + 1)
  if (!text.startsWith('[')) throw new StorageFormatError('Expected configuration string to start with [')
  if (!text.endsWith(']')) throw new StorageFormatError('Expected configuration string to end with ]')
  const fields = new Map<string, string>()
  for (const part of text.slice(1, -1).split(',')) {
    const at = part.indexOf('=')
    // Do not quote the invalid text in the error, because it may be the rest of a password that contains a comma.
    if (at < 0) throw new StorageFormatError('No equals sign found in a SCRAM component. Values cannot contain commas.')
    fields.set(part.slice(0, at), part.slice(at + 1).replace(/^"(.*)"$/s, '$1'))
  }
  return { mechanism, fields }
}

function base64(text: string, what: string): Buffer {
  const bytes = Buffer.from(text, 'base64')
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text) || bytes.length === 0) {
    throw new StorageFormatError(`Failed to decode given ${what}: it is not base64`)
  }
  return bytes
}
