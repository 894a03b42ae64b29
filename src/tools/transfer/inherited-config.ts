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
 * Adds to a registry config from the source the settings that its scope inherits in the target. Configs are not merged,
 * so writing it unchanged would hide those settings. We skip a setting if the source's parent scope has the same value,
 * because the config already hid that setting in the source.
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
