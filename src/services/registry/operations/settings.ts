/**
 * Resolves a subject's config and mode. As in Confluent's registry, settings are not merged. The first entry that
 * exists applies: the subject's, its context's, or that of GLOBAL_SCOPE. The default context's entry has the key null.
 */

import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../../serde/registry/state/subject-name.js'
import type { CompatibilityLevel, ConfigValue, RegistryMode } from '../../../serde/registry/stored/records.js'
import type { RegistryCall } from './call.js'
import { errors } from './errors.js'

export interface Config extends ConfigValue {
  readonly compatibilityLevel: CompatibilityLevel
}

function nearest<T>(entries: ReadonlyMap<string | null, T>, scope: string | null): T | undefined {
  return entries.get(scope) ?? entries.get(qualify('', contextOf(scope ?? '')) || null) ?? entries.get(GLOBAL_SCOPE)
}

/**
 * Returns whether this scope reports the registry's defaults when nothing is set for it. Only the default context and
 * the global context do.
 */
function hasDefaults(scope: string | null): boolean {
  return scope === null || scope === GLOBAL_SCOPE
}

/** Returns the config that is set for exactly this scope. */
export function ownConfigOf(call: RegistryCall, scope: string | null): Config | undefined {
  if (call.state.configs.has(scope)) return configOf(call, scope)
  return hasDefaults(scope) ? { compatibilityLevel: call.defaultLevel } : undefined
}

export function configOf({ state, defaultLevel }: RegistryCall, scope: string | null): Config {
  const config = nearest(state.configs, scope)
  return { ...config, compatibilityLevel: config?.compatibilityLevel ?? defaultLevel }
}

/**
 * Returns whether READONLY_OVERRIDE applies to a scope. If a context has this mode, it applies to the context's
 * subjects. If the default context or GLOBAL_SCOPE has it, it applies to the whole registry.
 */
function isOverridden({ modes }: RegistryState, scope: string | null): boolean {
  const scopes = [null, GLOBAL_SCOPE, qualify('', contextOf(scope ?? ''))]
  return scopes.some(one => modes.get(one) === 'READONLY_OVERRIDE')
}

/** Returns the mode that is set for exactly this scope, or READONLY_OVERRIDE if that overrides it. */
export function ownModeOf(state: RegistryState, scope: string | null): RegistryMode | undefined {
  if (isOverridden(state, scope)) return 'READONLY_OVERRIDE'
  return state.modes.get(scope) ?? (hasDefaults(scope) ? 'READWRITE' : undefined)
}

export function modeOf(state: RegistryState, scope: string | null): RegistryMode {
  return isOverridden(state, scope) ? 'READONLY_OVERRIDE' : (nearest(state.modes, scope) ?? 'READWRITE')
}

export function requireWritable(state: RegistryState, scope: string | null): void {
  const mode = modeOf(state, scope)
  if (mode.startsWith('READONLY')) throw errors.notPermitted(`Subject ${scope} is in read-only mode`)
  if (mode === 'FORWARD') {
    throw errors.notPermitted(
      `Subject ${scope} is in the mode FORWARD, which Ottla does not support. Set another mode.`,
    )
  }
}
