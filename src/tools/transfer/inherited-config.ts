import { isDeepStrictEqual } from 'node:util'
import { describeInherited, inheritedFields } from '../../serde/registry/levels.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../serde/registry/state/subject-name.js'
import type { ConfigValue } from '../../serde/registry/stored/records.js'

interface Registries {
  readonly source: RegistryState
  readonly target: RegistryState
  /** Whether the target's config for this scope was set in the target itself, and not written by this mirror. */
  isOwn(scope: string | null): boolean
}

/**
 * Prepares a registry config from the source for writing to the target.
 *
 * A registry does not merge configs: once a subject or context has its own config, it inherits nothing. So we add the
 * settings that `scope` inherits in the target. We leave out a setting that has the same value in the source's parent
 * scope, because `config` disables that setting in the source too.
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
