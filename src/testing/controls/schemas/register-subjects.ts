/** Registers the schemas of a seed: the plan of `ottla apply`, limited to what no seed has had before. */
import { normalTextOf } from '../../../serde/files/stored-schema.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import type { Registered } from '../../../serde/registry/types.js'
import { compareSchemas } from '../../../tools/apply/compare-schemas.js'
import { EMPTY_DEFINITION, type InputVersion } from '../../../tools/apply/file/definition.js'
import { Ownership } from '../../../tools/apply/file/ownership.js'
import { type Plan, stepsOf } from '../../../tools/apply/plan.js'
import { readRegistry } from '../../../tools/apply/read-registry.js'
import { changeRegistry, findIncompatible } from '../../../tools/apply/schema-steps.js'
import { DELETED, markOf, type SeedHistory } from '../seed/seed-history.js'
import type { SeedSubjects, SeedVersion } from './subjects.js'

const FROM_FILE = 'To apply the seed, run with a file of that schema'
const OTHER_LEVEL = 'the subject keeps its compatibility level, and gets no new version'

/**
 * Returns the id of each version that the registry has afterwards, by its key. Rejects with TypeError if the registry
 * refuses one.
 */
export async function registerSubjects(
  registry: RegistryAccess,
  subjects: SeedSubjects,
  history: Pick<SeedHistory, 'has' | 'add' | 'report'>,
): Promise<ReadonlyMap<string, Registered>> {
  const wanted = { ...EMPTY_DEFINITION, subjects }
  const state = await readRegistry(registry, wanted)
  const plan: Plan = { steps: [], problems: [], notes: [] }
  compareSchemas(plan, wanted, state, new Ownership([]))
  const address = ['--registry', registry.url ?? 'URL']

  // Only a subject without versions and without a level gets one. The level decides which versions may follow.
  const blocked = new Set<string>()
  const levels = stepsOf(plan.steps, 'setLevel').filter(({ name, place, fields: [field] }) => {
    if (field!.previous === null && state.subjects.get(name)!.versions.length === 0) return true
    if ((field!.previous ?? field!.inherited) === field!.value) return false
    blocked.add(name)
    history.report(place, OTHER_LEVEL, ['schemas', 'level', name, '--set', field!.value!, ...address])
    return false
  })

  const listed = [...subjects.values()].flatMap(({ versions }) => versions)
  const marks = new Map(listed.map(version => [version.key, markOfVersion(version)]))
  const allowed = new Set(state.registered.keys())
  const additions = stepsOf(plan.steps, 'register').filter(({ name, version: { key, uses } }) => {
    const isNew = !marks.has(key) || (!blocked.has(name) && !history.has(marks.get(key)!))
    return isNew && uses.every(({ target }) => allowed.has(target.key)) && allowed.add(key)
  })
  // An imported file has no mark. It is registered only for a version that needs it.
  const needed = new Set<string>(marks.keys())
  const useAll = ({ key, uses }: InputVersion) => needed.has(key) && uses.map(({ target }) => needed.add(target.key))
  const steps = [
    ...levels,
    ...additions
      .toReversed()
      .filter(({ version }) => useAll(version))
      .reverse(),
  ]

  const [problem] = await findIncompatible(registry, steps, state)
  if (problem !== undefined) throw problem.place.error(problem.text)
  const registered = new Map(state.registered)
  for (const step of steps) await changeRegistry(registry, step, registered)
  await history.add(
    [...marks].filter(([key, mark]) => registered.has(key) || history.has(mark)).map(([, mark]) => mark),
  )
  for (const { subject, place } of listed.filter(({ key, subject }) => !registered.has(key) && !blocked.has(subject))) {
    history.report(place, DELETED, ['schemas', 'register', subject, 'FILE', ...address], FROM_FILE)
  }
  return registered
}

function markOfVersion({ subject, file: { schema, references } }: SeedVersion): string {
  return markOf('schema', subject, normalTextOf(schema), ...references.map(({ text }) => text))
}
