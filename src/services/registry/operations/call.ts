import type { Pace } from '../../../base/pace.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { CompatibilityLevel } from '../../../serde/registry/stored/records.js'
import type { RegistryLog, WritePlan } from '../store/log.js'
import type { Access } from './access.js'
import type { EquivalentSchemas } from './equivalent-schemas.js'
import type { ParsedSchemas } from './parsed-schemas.js'

/** The context of one request, which every operation receives. */
export interface RegistryCall {
  /** The registry's state. It may change at any `await`, except inside the callback of `write`. */
  readonly state: RegistryState
  readonly log: RegistryLog<RegistryState>
  readonly schemas: ParsedSchemas
  readonly equivalents: EquivalentSchemas
  readonly defaultLevel: CompatibilityLevel
  readonly access: Access
  readonly pace: Pace
}

/** Appends the records that `decide` returns. `decide` runs again if another write came first. */
export function write<T>(
  call: RegistryCall,
  decide: (call: RegistryCall) => WritePlan<T> | Promise<WritePlan<T>>,
): Promise<T> {
  return call.log.write(state => decide({ ...call, state }))
}
