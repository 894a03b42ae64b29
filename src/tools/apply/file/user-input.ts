import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { kindOf, listed, type Place } from '../../../base/place.js'
import type { Environment } from '../../../config/sources.js'
import { decodeLine } from '../../../config/text-file.js'
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../metadata/scram-keys.js'
import { expectName } from './topic-input.js'

/** A SCRAM user. At most one of `password`, `env` and `file` is set. */
export interface InputUser {
  readonly name: string
  readonly password?: string
  readonly env?: string
  readonly file?: string
  readonly mechanisms: readonly ScramMechanism[]
  readonly place: Place
}

const SOURCES = ['password', 'env', 'file'] as const

/** Validates the section `users` of a file. Paths begin at `folder`. It reads no password, because few are needed. */
export function parseUsers(given: unknown, root: Place, folder: string): InputUser[] {
  return root.entries(given, '{ alice: { env: ALICE_PASSWORD } }').map(([name, definition]) => {
    const isText = typeof definition === 'string' && definition !== ''
    // Keep names out of the errors. YAML reads the typo { alice:secret } as one name, password included.
    if (!isText && kindOf(definition) !== 'Object') {
      throw root.unnamed(name).error('a user needs a password as text, { env: VARIABLE } or { file: PATH }')
    }
    const place = root.at(expectName(name, root.at(name)))
    const { mechanism, ...source } = Object(isText ? { password: definition } : definition)
    const [field, ...others] = Object.keys(source)
    if (others.length > 0 || (field !== undefined && !SOURCES.some(known => known === field))) {
      throw place.error(`expected one of ${listed(SOURCES)}, and optionally mechanism`)
    }
    const mechanisms = SCRAM_MECHANISMS.filter(scram => scram.name === (mechanism ?? scram.name))
    if (mechanisms.length === 0) throw place.at('mechanism').error('expected SCRAM-SHA-256 or SCRAM-SHA-512')
    if (field === undefined) return { name, mechanisms, place }
    const text = place.at(field).text(source[field])
    // A template may have put the password here, so the error does not show the text.
    if (field === 'env' && !/^[a-z_]\w*$/i.test(text))
      throw place.at(field).error('expected the name of a variable, without $')
    return { name, [field]: field === 'file' ? resolve(folder, text) : text, mechanisms, place }
  })
}

/** Reads a user's password. Throws TypeError if it is not available. */
export function readPassword({ password, env, file, place }: InputUser, variables: Environment = process.env): string {
  if (password !== undefined) return password
  if (env !== undefined) {
    const text = variables[env]
    if (text && !/[\r\n]/.test(text)) return text
    throw place.at('env').error(`the variable ${env} ${text ? 'has a line break' : 'is not set, or empty'}`)
  }
  if (file === undefined) throw place.error('a password is needed: add { env: VARIABLE } or { file: PATH }')
  let line: string
  try {
    line = decodeLine(readFileSync(file), problem => new Error(problem))
  } catch (error) {
    throw place.at('file').error((error as Error).message)
  }
  if (line === '') throw place.at('file').error('the file must have the password, in one line')
  return line
}
