import type { ConfigValue } from '../../../serde/registry/stored/records.js'
import { type RegistryCall, write } from './call.js'
import { checkRuleSet } from './contract.js'
import { errors } from './errors.js'
import { type Config, configOf, ownConfigOf, requireWritable } from './settings.js'

export function readConfig(call: RegistryCall, scope: string | null, inherits: boolean): Config {
  call.access.requireSettings(scope)
  const config = inherits ? configOf(call, scope) : ownConfigOf(call, scope)
  if (config === undefined) throw errors.noConfig(scope!)
  return config
}

/** Merges `changes` into the config of a scope. A field with the value undefined is removed. */
export function updateConfig(call: RegistryCall, scope: string | null, changes: ConfigValue): Promise<ConfigValue> {
  requireUpdate(call, scope, changes)
  checkRuleSet(changes.defaultRuleSet)
  checkRuleSet(changes.overrideRuleSet)
  return write(call, call => {
    requireWritable(call.state, scope)
    const value = { ...call.state.configs.get(scope), ...changes }
    const mayChange = requireUpdate(call, scope, changes)
    return { records: mayChange ? [{ type: 'CONFIG', subject: scope, value }] : [], result: value }
  })
}

/**
 * Authorizes a config update, and returns whether to store it. A user with only WRITE may set the compatibility level
 * to its current value, which stores nothing. @kafkajs/confluent-schema-registry does this for a new subject.
 */
function requireUpdate(call: RegistryCall, scope: string | null, changes: ConfigValue): boolean {
  const { access } = call
  const repeatsLevel =
    Object.keys(changes).length === 1 && changes.compatibilityLevel === configOf(call, scope).compatibilityLevel
  if (repeatsLevel && access.allows('WRITE', scope)) return access.allows('ALTER_CONFIGS', scope)
  access.require('ALTER_CONFIGS', scope)
  return true
}

/** Deletes the config of a scope, and returns the old config. */
export function deleteConfig(call: RegistryCall, scope: string | null): Promise<Config> {
  call.access.require('ALTER_CONFIGS', scope)
  return write(call, call => {
    const result = ownConfigOf(call, scope)
    if (result === undefined) throw errors.subjectNotFound(scope!)
    requireWritable(call.state, scope)
    return { records: [{ type: 'CONFIG', subject: scope, value: null }], result }
  })
}
