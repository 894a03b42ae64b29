import { isDeepStrictEqual } from 'node:util'
import { describeInherited, inheritedFields } from '../../serde/registry/levels.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../serde/registry/state/subject-name.js'
import type { ConfigValue } from '../../serde/registry/stored/records.js'

interface Registries {
  readonly source: RegistryState
  readonly target: RegistryState
  /** Whether the target's config of a scope was written there, and not by the mirror that asks. */
  isOwn(scope: string | null): boolean
}

/**
 * Completes a config of the source with the settings that its scope inherits in the target, which the config would hide
 * otherwise. A setting that the source has at the same place is left out, because the scope was exempt from it there.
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
