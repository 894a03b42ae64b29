/** Validates and carries out the steps for a schema registry. */
import { mapConcurrently } from '../../base/concurrency.js'
import { groupBy } from '../../base/lists.js'
import { check, compareWithHistory } from '../../serde/registry/compatibility.js'
import { readInherited, writeLevel } from '../../serde/registry/levels.js'
import { findVersion, register } from '../../serde/registry/register.js'
import { callRegistry, nullFor, type RegistryAccess, segment } from '../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../serde/registry/schema-lookup.js'
import { configPath, readLevel } from '../../serde/registry/subjects.js'
import type { Registered } from '../../serde/registry/types.js'
import { type RegistryState, type Remark, type Step, stepsOf } from './plan.js'
import { refusedAt, toNewVersion } from './read-registry.js'

/** Checks each new version against the registry's versions and the new ones before it, under the planned level. */
export async function findIncompatible(
  registry: RegistryAccess,
  steps: readonly Step[],
  state: RegistryState,
): Promise<Remark[]> {
  const levels = new Map(stepsOf(steps, 'setLevel').map(({ name, fields }) => [name, fields[0]!.value]))
  const parsed = new SchemaCache()
  const checkSubject = async ([subject, added]: [string, Step<'register'>[]]): Promise<Remark[]> => {
    const { versions = [] } = state.subjects.get(subject) ?? {}
    const history = new Map(
      versions.map(({ version, id }) => [version, () => new SchemaLookup(registry, parsed).byId(id, subject)]),
    )
    let number = versions.at(-1)?.version ?? 0
    for (const [index, { version, place }] of added.entries()) {
      if (history.size > 0 && !version.isForced) {
        const request = toNewVersion(version, state.registered)
        // The registry has the last word, but it can judge only a schema that needs no other step.
        const asked =
          index === 0 &&
          !levels.get(subject) &&
          request &&
          (await refusedAt(place, check(registry, subject, request).catch(nullFor(403))))
        const level = async () => levels.get(subject) ?? (await readLevel(registry, subject)).level ?? 'BACKWARD'
        const verdict =
          asked ||
          (await compareWithHistory(version.parse(), await level(), [...history.keys()], old => history.get(old)!()))
        // Another node with the same seed may have registered this version and later ones meanwhile.
        if (!verdict.isCompatible && !(request && (await findVersion(registry, subject, request)))) {
          return [{ place, text: `incompatible with the earlier versions of ${subject}: ${verdict.reasons.join(' ')}` }]
        }
      }
      history.set(++number, async () => version.parse())
    }
    return []
  }
  return (await mapConcurrently([...groupBy(stepsOf(steps, 'register'), ({ name }) => name)], checkSubject)).flat()
}

export function isForRegistry(step: Step): step is Step<'setLevel' | 'register' | 'deleteVersion'> {
  return step.type === 'setLevel' || step.type === 'register' || step.type === 'deleteVersion'
}

/** Carries out one step, and adds a new version to `registered`. Steps run in turn, so that ids follow the file. */
export function changeRegistry(
  registry: RegistryAccess,
  step: Step<'setLevel' | 'register' | 'deleteVersion'>,
  registered: Map<string, Registered>,
): Promise<unknown> {
  const { name, place } = step
  const change = async () => {
    if (step.type === 'deleteVersion')
      return callRegistry(registry, 'DELETE', `/subjects/${segment(name)}/versions/${step.version.version}`)
    if (step.type === 'register') {
      const request = toNewVersion(step.version, registered)
      if (request === null) throw place.error('the schema registry does not tell the versions of the references')
      return registered.set(step.version.key, await register(registry, name, request))
    }
    const level = step.fields[0]!.value
    if (level === null) return callRegistry(registry, 'DELETE', configPath(name))
    return writeLevel(registry, name, level, await readInherited(registry, name))
  }
  return refusedAt(place, change())
}
