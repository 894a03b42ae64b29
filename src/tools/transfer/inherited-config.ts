import { isDeepStrictEqual } from 'node:util'
import { describeInherited, inheritedFields } from '../../serde/registry/levels.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../serde/registry/state/subject-name.js'
import type { ConfigValue } from '../../serde/registry/stored/records.js'

interface Registries {
  readonly source: RegistryState
  readonly target: RegistryState
  /** Whether the target registry's config for this subject or context was set by a user, and not by this mirror. */
  isOwn(scope: string | null): boolean
}

/**
 * Prepares the config of a subject or context (`scope`) in the source registry for writing to the target registry.
 *
 * A registry does not merge configs: once a scope has its own config, it inherits nothing. Writing `config` alone would
 * therefore turn off the settings that the scope inherits in the target, so we add them to it. We skip a setting if the
 * parent scope has the same value in the source: there, `config` already turns that setting off.
 */
export function withInherited(
  { source, target, isOwn }: Registries,
  scope: string | null,
  config: ConfigValue,
): { readonly value: ConfigValue; readonly note: string | null } {
  const wider = [qualify('', contextOf(scope ?? '')) || null, GLOBAL_SCOPE]
  const parent = wider.find(one => one !== scope && target.configs.has(one) && isOwn(one))
  if (parent === undefined) return { value: config, note: null }
  const [own, ofSource] = [Object(config), Object(source.configs.get(parent))]
  const inherited = inheritedFields(
    target.configs.get(parent)!,
    (name, value) => own[name] !== undefined || isDeepStrictEqual(value, ofSource[name]),
  )
  return { value: { ...config, ...inherited }, note: describeInherited(scope, inherited) }
}
