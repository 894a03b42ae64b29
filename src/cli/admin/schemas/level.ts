/** Shows and changes compatibility levels. */
import { Failure, usage } from '../../../kafka-client/failure.js'
import { describeInherited, readInherited, writeLevel } from '../../../serde/registry/levels.js'
import { callRegistry, nullFor } from '../../../serde/registry/registry-calls.js'
import { configPath, readLevel } from '../../../serde/registry/subjects.js'
import type { AdminSession } from '../session.js'
import { isNewSubject, registryIn, similarSubject } from './arguments.js'

interface LevelOptions {
  readonly set?: string
  readonly unset?: boolean
  readonly dryRun?: boolean
}

export async function level(
  session: AdminSession,
  options: LevelOptions,
  subject: string | null = null,
): Promise<void> {
  const { set, unset } = options
  if (unset && subject === null) throw usage('--unset needs a subject')
  const registry = await registryIn(session)
  // Only warn of an unknown subject, because a level may be set before the first version is registered.
  if (subject !== null && (await isNewSubject(registry, subject))) {
    session.terminal.note(`Warning: subject '${subject}' has no versions${await similarSubject(registry, subject)}`)
  }
  const what = subject === null ? 'the global level' : `the level of subject ${subject}`
  const read = async () => {
    const { level, isInherited } = await readLevel(registry, subject)
    return { subject, level, inherited: isInherited }
  }
  const before = await read()
  if (set === undefined && !unset) {
    if (before.level === null) throw new Failure(`the registry does not tell this user ${what}`)
    return session.show(before, [`${before.level}${before.inherited ? ' (inherited)' : ''}`])
  }
  const change = `${what} from ${before.level ?? 'unknown'} to ${set ?? 'the inherited one'}`
  const kept = set === undefined ? {} : await readInherited(registry, subject)
  const note = describeInherited(subject, kept)
  if (note !== null) session.terminal.note(`Note: ${note}`)
  const copied = Object.keys(kept)
  const preview = { subject, level: set ?? null, inherited: set === undefined, previous: before.level, copied }
  const lines = unset ? ["This also removes the subject's alias, default metadata and rules, if it has any."] : []
  // Ask before changing the global level: the user may have forgotten the subject, and would change all subjects.
  const mustAsk = subject === null || unset || options.dryRun
  if (mustAsk && !(await session.confirmInRegistry(`change ${change}`, preview, lines))) return
  if (set === undefined) await callRegistry(registry, 'DELETE', configPath(subject)).catch(nullFor(404))
  else await writeLevel(registry, subject, set, kept)
  await session.show({ ...preview, level: set ?? (await read()).level }, [`Changed ${change}.`])
}
