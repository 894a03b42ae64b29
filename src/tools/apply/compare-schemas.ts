/** Compares a registry with a definition. The versions of a subject are a history, which can only get longer. */
import { groupBy, sortedBy } from '../../base/lists.js'
import { Place } from '../../base/place.js'
import type { Version } from '../../serde/registry/types.js'
import { type Definition, type InputVersion, inDependencyOrder } from './file/definition.js'
import type { Ownership } from './file/ownership.js'
import { mayPrune } from './managed.js'
import type { Plan, RegistryState } from './plan.js'

/** Above every version number. */
const NEW = 2 ** 31

export function compareSchemas(plan: Plan, wanted: Definition, state: RegistryState, owns: Ownership): void {
  const ordered = inDependencyOrder(wanted.subjects)
  const isRegistered = ({ key }: { readonly key: string }) => state.registered.has(key)
  const outdated = new Set<string>()
  for (const [name, { level: value, versions, place }] of wanted.subjects) {
    const { config = {}, inheritedLevel } = state.subjects.get(name) ?? {}
    const previous = config.compatibilityLevel ?? null
    // A registry can delete only the whole config, which may have rules for encryption too.
    const isPruned = owns.has('schemas', name) && Object.keys(config).length === 1
    if (value !== previous && (value !== null || isPruned)) {
      const fields = [{ name: 'compatibility', previous, value, inherited: inheritedLevel ?? undefined }]
      plan.steps.push({ type: 'setLevel', action: value === null ? 'delete' : 'change', name, fields, place })
    }
    const older = versions.slice(0, versions.findLastIndex(isRegistered) + 1)
    for (const { key } of older.filter(version => !isRegistered(version))) outdated.add(key)

    // Registering a schema again does not make it the latest, so the last one must not come before another.
    const rankOf = ({ key }: InputVersion) =>
      state.registered.get(key)?.version ?? (outdated.has(key) ? 0 : NEW + versions.findIndex(one => one.key === key))
    const last = versions.at(-1)!
    if (versions.some(version => rankOf(version) > rankOf(last))) {
      plan.problems.push({
        place: last.place,
        text: 'cannot become the latest version again. To go back to it, remove the later ones from the file, and prune',
      })
    }
  }

  for (const version of ordered.filter(version => !isRegistered(version))) {
    const { subject: name, place } = version
    const unusable = version.uses.find(({ target }) => outdated.has(target.key))
    if (outdated.has(version.key)) {
      plan.notes.push({
        place,
        text: 'not registered: it would become the latest version, though the registry has a later one',
      })
    } else if (unusable !== undefined) {
      plan.problems.push({ place, text: `references an old version of ${unusable.subject}, which the registry lacks` })
    } else plan.steps.push({ type: 'register', action: 'create', name, version, fields: [], place })
  }

  const needed = groupBy(ordered, ({ subject }) => subject)
  const unwanted = [...state.subjects].flatMap(([name, { versions }]) => {
    if (!needed.has(name)) return mayPrune(plan, owns, 'schemas', name) ? versions : []
    // Versions before the file's last one are history. Later ones are drift, because producers use the latest.
    const subject = wanted.subjects.get(name)
    const numbers = needed.get(name)!.map(({ key }) => state.registered.get(key)?.version)
    const last = subject && state.registered.get(subject.versions.at(-1)!.key)?.version
    const later = versions.filter(({ version }) => version > (last ?? Infinity) && !numbers.includes(version))
    if (later.length === 0 || owns.has('schemas', name)) return later
    plan.notes.push({
      place: subject!.place,
      text: `the registry's latest version, ${later.at(-1)!.version}, is not in the file`,
    })
    return []
  })
  addDeletions(plan, unwanted, state)
}

function addDeletions(plan: Plan, unwanted: readonly Version[], { subjects }: RegistryState): void {
  if (unwanted.length === 0) return
  const deleted = new Set(unwanted)
  const referrers = new Map<string, Version>()
  for (const one of [...subjects.values()].flatMap(({ versions }) => versions).filter(one => !deleted.has(one))) {
    for (const { target, version } of one.references) referrers.set(`${version} ${target}`, one)
  }
  // A schema has a higher id than those that it references, and must be deleted before them.
  for (const version of sortedBy(unwanted, ({ id }) => -id)) {
    const { subject: name } = version
    const place = new Place(['schemas', name])
    const referrer = referrers.get(`${version.version} ${name}`)
    if (referrer === undefined) {
      const fields = [{ name: 'version', previous: `${version.version}`, value: null }]
      plan.steps.push({ type: 'deleteVersion', action: 'delete', name, version, fields, place })
      continue
    }
    const text = `version ${version.version} is kept, because version ${referrer.version} of ${referrer.subject} references it`
    plan.notes.push({ place, text })
    for (const { target, version: number } of version.references) referrers.set(`${number} ${target}`, version)
  }
}
