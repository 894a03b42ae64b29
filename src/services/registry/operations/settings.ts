/**
 * Resolves a subject's config and mode. As in Confluent's registry, settings are not merged: the subject's own entry
 * applies if it exists, and otherwise its context's entry. The global entry applies only to the default context.
 */

import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { contextOf, qualify } from '../../../serde/registry/state/subject-name.js'
import type { CompatibilityLevel, ConfigValue, RegistryMode } from '../../../serde/registry/stored/records.js'
import type { RegistryCall } from './call.js'
import { errors } from './errors.js'

export interface Config extends ConfigValue {
  readonly compatibilityLevel: CompatibilityLevel
}

function nearest<T>(entries: ReadonlyMap<string | null, T>, scope: string | null): T | undefined {
  return entries.get(scope) ?? entries.get(qualify('', contextOf(scope ?? '')) || null)
}

export function configOf({ state, defaultLevel }: RegistryCall, scope: string | null): Config {
  const config = nearest(state.configs, scope)
  return { ...config, compatibilityLevel: config?.compatibilityLevel ?? defaultLevel }
}

export function isOverridden(state: RegistryState): boolean {
  return state.modes.get(null) === 'READONLY_OVERRIDE'
}

export function modeOf(state: RegistryState, scope: string | null): RegistryMode {
  return nearest(state.modes, isOverridden(state) ? null : scope) ?? 'READWRITE'
}

export function requireWritable(state: RegistryState, scope: string | null): void {
  if (modeOf(state, scope).startsWith('READONLY')) throw errors.notPermitted(`Subject ${scope} is in read-only mode`)
}
