import { decodeLine } from '../../config/text-file.js'
import {
  type Credential,
  credentials,
  deleteCredential,
  describeUnchanged,
  expectNewUser,
  findNameDoubt,
  findOwnLockout,
  findPasswordDoubt,
  setPassword,
  sortForChange,
} from '../../kafka-client/admin/users.js'
import { missing, nullIfFailure, usage } from '../../kafka-client/failure.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import type { AdminSession } from './session.js'
import { counted, table } from './table.js'
import { readAll, type Terminal } from './terminal.js'

const PASSWORD_BYTES_MAX = 64 * 1024

export async function list(session: AdminSession): Promise<void> {
  const rows = await credentials(session.client)
  await session.show(rows, linesOf(rows))
}

export async function set(
  session: AdminSession,
  options: { readonly mechanism?: string; readonly iterations: number; readonly force?: boolean },
  user: string,
) {
  const { iterations, force } = options
  const nameDoubt = force ? null : findNameDoubt(user)
  if (nameDoubt !== null) throw usage(`${nameDoubt}. If you mean it, add --force`)
  const password = await readPassword(session.terminal)
  const doubt = findPasswordDoubt(password)
  if (doubt !== null) {
    if (!force) await expectNewUser(session.client, user, doubt)
    session.terminal.note(`Note: ${doubt}.`)
  }
  const mechanisms = SCRAM_MECHANISMS.filter(({ name }) => name === (options.mechanism ?? name))
  const rows = mechanisms.map(scram => ({ user, mechanism: scram.name, scram }))
  // Read before the change, because users who change their own password cannot log in again.
  const before = options.mechanism === undefined ? null : await credentials(session.client).catch(nullIfFailure)
  await session.changeEach(
    await sortForChange(session.client, rows, force),
    ({ scram }) => setPassword(session.client, user, password, scram, iterations, force),
    ({ mechanism }) => `Set the ${mechanism} password of ${user}.`,
  )
  for (const line of describeUnchanged(session.client, rows, before ?? [])) session.terminal.note(line)
}

export async function remove(
  session: AdminSession,
  options: { readonly mechanism?: string; readonly force?: boolean },
  names: readonly string[],
) {
  const existing = await credentials(session.client)
  const all = existing.filter(({ mechanism }) => mechanism === (options.mechanism ?? mechanism))
  const known = new Set(all.map(({ user }) => user))
  for (const name of names) if (!known.has(name)) throw missing(`${options.mechanism ?? 'SCRAM'} user`, name, known)
  const rows = all.filter(({ user }) => names.includes(user))
  const lockout = options.force ? null : await findOwnLockout(session.client, rows, existing)
  if (lockout !== null) throw usage(`nothing was deleted: ${lockout}. Log in as another administrator, or add --force`)
  if (!(await session.confirm(`delete ${counted(rows.length, 'password')}`, rows, linesOf(rows)))) return
  const deleteOne = (row: Credential) => deleteCredential(session.client, row, options.force).then(() => row)
  const sorted = await sortForChange(session.client, rows, options.force)
  await session.changeEach(sorted, deleteOne, ({ user, mechanism }) => `Deleted the ${mechanism} password of ${user}.`)
  for (const line of describeUnchanged(session.client, rows, existing)) session.terminal.note(line)
}

/** Reads a password from a prompt or standard input. An argument would show in process lists and shell history. */
async function readPassword(terminal: Terminal): Promise<string> {
  const { stdin } = terminal.stdio
  const refusal = (problem: string) => usage(`the password: ${problem}`)
  const password = stdin.isTTY
    ? await terminal.ask('Password:', true)
    : decodeLine(await readAll(stdin, PASSWORD_BYTES_MAX), refusal)
  if (!password) throw usage('standard input must have the password, in one line')
  if (stdin.isTTY && (await terminal.ask('Password again:', true)) !== password) throw usage('the passwords differ')
  return password
}

function linesOf(rows: readonly Credential[]): string[] {
  return table(rows, { USER: 'user', MECHANISM: 'mechanism', ITERATIONS: 'iterations' })
}
