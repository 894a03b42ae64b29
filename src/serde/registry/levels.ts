/**
 * Sets compatibility levels without losing inherited settings.
 *
 * A registry does not merge configs. Once a subject or context has its own config, it no longer inherits anything, not
 * even a rule that encrypts fields. So when we create that config, we copy the inherited settings into it.
 */
import { callRegistry, nullFor, type RegistryAccess } from './registry-calls.js'
import { qualify } from './state/subject-name.js'
import type { Fields } from './stored/unknown-fields.js'
import { configPath } from './subjects.js'

/** The config fields that are never inherited: an alias applies only to the subject or context that sets it. */
const ALIASES = ['alias', 'aliasForDeks']

/** Returns the fields of a config that subjects and contexts can inherit. Omits those for which `isLeftOut` is true. */
export function inheritedFields(config: object, isLeftOut: (name: string, value: unknown) => boolean): Fields {
  const fields = Object.entries(config).filter(([name, value]) => value != null && !ALIASES.includes(name))
  return Object.fromEntries(fields.filter(([name, value]) => !isLeftOut(name, value)))
}

/** Returns the inherited settings that a subject or context would lose if we set only its compatibility level. */
export async function readInherited(registry: RegistryAccess, subject: string | null): Promise<Fields> {
  const read = (query: string) => callRegistry<object>(registry, 'GET', configPath(subject) + query).catch(nullFor(404))
  const own = await read('')
  // A subject or context with its own config inherits nothing. The default context is exempt from this check, because
  // it always seems to have its own config: the registry answers with the default level, never with status 404.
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
