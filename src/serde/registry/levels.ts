/**
 * Sets compatibility levels. A registry does not merge the configs of different scopes, so the first config of a scope
 * hides all that the scope has inherited, such as a rule that encrypts fields. We copy those settings into the config.
 */
import { callRegistry, nullFor, type RegistryAccess } from './registry-calls.js'
import { qualify } from './state/subject-name.js'
import type { Fields } from './stored/unknown-fields.js'
import { configPath } from './subjects.js'

/** These fields apply only to the scope that has them. */
const ALIASES = ['alias', 'aliasForDeks']

/** Returns the fields of a config that narrower scopes inherit, without those that `isLeftOut` names. */
export function inheritedFields(config: object, isLeftOut: (name: string, value: unknown) => boolean): Fields {
  const fields = Object.entries(config).filter(([name, value]) => value != null && !ALIASES.includes(name))
  return Object.fromEntries(fields.filter(([name, value]) => !isLeftOut(name, value)))
}

/** Reads the settings that a subject or a context would lose if it got a config with only a level. */
export async function readInherited(registry: RegistryAccess, subject: string | null): Promise<Fields> {
  const read = (query: string) => callRegistry<object>(registry, 'GET', configPath(subject) + query).catch(nullFor(404))
  const own = await read('')
  // Without a config of its own, the default context reports the registry's default level instead of status 404.
  if (own !== null && qualify(subject ?? '') !== '') return {}
  const effective = (await read('?defaultToGlobal=true')) ?? {}
  return inheritedFields(effective, name => name === 'compatibilityLevel' || Object.hasOwn(own ?? {}, name))
}

/** Sets the level of a subject, or the global level if `subject` is null. `inherited` comes from `readInherited`. */
export function writeLevel(
  registry: RegistryAccess,
  subject: string | null,
  level: string,
  inherited: Fields,
): Promise<object> {
  return callRegistry(registry, 'PUT', configPath(subject), { ...inherited, compatibility: level })
}

/** Returns a sentence that tells the user which settings are copied, or null if there are none. */
export function describeInherited(subject: string | null, inherited: Fields): string | null {
  const names = Object.keys(inherited).join(', ')
  const config = subject === null ? 'the default context' : `'${subject}'`
  return names
    ? `The config of ${config} gets a copy of its inherited settings (${names}), because configs are not merged.`
    : null
}
