/** Checks and registers schema files. */
import { Failure } from '../../../kafka-client/failure.js'
import { checkSchema, type SubjectVerdict } from '../../../serde/registry/compatibility.js'
import { type RegisteredSubject, registerSchema } from '../../../serde/registry/register.js'
import { nullFor } from '../../../serde/registry/registry-calls.js'
import type { AdminSession } from '../session.js'
import {
  type FileOptions,
  isNewSubject,
  loadSchemaFile,
  MISMATCH_STATUS,
  registryIn,
  similarSubject,
} from './arguments.js'

interface RegisterOptions extends FileOptions {
  readonly normalize?: boolean
  readonly dryRun?: boolean
}

export async function check(
  session: AdminSession,
  options: RegisterOptions,
  subject: string,
  path: string,
): Promise<void> {
  const registry = await registryIn(session)
  const file = await loadAndWarn(session, path, options)
  await report(session, path, await checkSchema(registry, subject, file, options.normalize))
}

export async function register(
  session: AdminSession,
  options: RegisterOptions,
  subject: string,
  path: string,
): Promise<void> {
  if (options.dryRun) return check(session, options, subject, path)
  const { normalize } = options
  const registry = await registryIn(session)
  const file = await loadAndWarn(session, path, options)
  // Check compatibility first. Referenced schemas are registered before the main one, and would be left behind if it
  // were refused. Skip the check if the user lacks read permission (403).
  const verdicts = await checkSchema(registry, subject, file, normalize).catch(nullFor(403))
  if (verdicts?.some(({ isCompatible }) => !isCompatible)) return report(session, path, verdicts)
  const done: RegisteredSubject[] = []
  try {
    await registerSchema(registry, subject, file, { normalize, onRegistered: one => done.push(one) })
  } finally {
    const rows = done.map(({ subject, version, id, isNew }) => ({ subject, version, id, created: isNew }))
    const lines = rows.map(({ subject, version, id, created }) => {
      const where = `${version === null ? 'a version' : `version ${version}`} of ${subject}`
      return created ? `Registered ${where} with id ${id}.` : `Unchanged: ${where} with id ${id}.`
    })
    if (rows.length > 0) await session.show(rows, lines)
  }
}

async function loadAndWarn({ terminal }: AdminSession, path: string, options: FileOptions) {
  const file = await loadSchemaFile(path, options)
  for (const warning of file.schema.warnings?.() ?? []) terminal.note(`Warning: ${warning}.`)
  return file
}

/** Prints the verdicts, and rejects unless all are compatible. */
async function report(session: AdminSession, path: string, verdicts: readonly SubjectVerdict[]): Promise<void> {
  const registry = await registryIn(session)
  const rows = []
  const lines: string[] = []
  for (const verdict of verdicts) {
    const { subject, version, isCompatible: compatible, reasons } = verdict
    const newSubject = compatible && version === null && (await isNewSubject(registry, subject))
    rows.push({ subject, compatible, version, newSubject, reasons })
    if (!compatible) lines.push(`${subject}: incompatible`, ...reasons.map(reason => `  ${reason}`))
    else if (version !== null) lines.push(`${subject}: registered already as version ${version}`)
    else if (!newSubject) lines.push(`${subject}: compatible`)
    else {
      // Suggest a similar name, because a misspelled subject counts as new and passes every check.
      const hint = verdict === verdicts.at(-1) ? await similarSubject(registry, subject) : ''
      lines.push(`${subject}: new subject, so there is nothing to compare with${hint}`)
    }
  }
  await session.show(rows, lines)
  if (rows.some(({ compatible }) => !compatible)) throw new Failure(`${path} is not compatible`, MISMATCH_STATUS)
}
