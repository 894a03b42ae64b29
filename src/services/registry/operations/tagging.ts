import type { TagChange } from '../../../serde/formats/format.js'
import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import type { RuleSet } from '../../../serde/registry/stored/records.js'
import { type RegistryCall, write } from './call.js'
import { ANY_ID, ANY_VERSION } from './candidate.js'
import { type Contract, checkRuleSet, mergeRuleSets, withoutRules, withVersion } from './contract.js'
import { errors } from './errors.js'
import { versionByNumber } from './lookup.js'
import { decideRegistration } from './registration.js'

export interface Tagging extends Contract {
  /** The number that the new version must get, or ANY_VERSION. */
  readonly newVersion: number
  readonly tagChanges: readonly TagChange[]
  readonly rulesToMerge: RuleSet | undefined
  readonly rulesToRemove: readonly string[] | undefined
}

/** Registers a copy of a version with other tags, metadata or rules. */
export function retag(call: RegistryCall, subject: string, number: number, tagging: Tagging): Promise<SchemaVersion> {
  const { newVersion, tagChanges, rulesToMerge, rulesToRemove } = tagging
  call.access.require('WRITE', subject)
  const editsRules = rulesToMerge !== undefined || rulesToRemove !== undefined
  if (editsRules && tagging.ruleSet !== undefined) {
    throw errors.invalidRules('ruleSet should be omitted if specifying rulesToMerge or rulesToRemove')
  }
  checkRuleSet(tagging.ruleSet ?? rulesToMerge)
  return write(call, async call => {
    const original = await versionByNumber(call, subject, number, false)
    // `versionByNumber` also searches other contexts, but only this subject may be changed.
    if (original.subject !== subject) throw errors.versionNotFound(number)
    const previous = call.state.version(subject, newVersion > ANY_VERSION ? newVersion - 1 : LATEST)
    const ruleSet = editsRules ? mergeRuleSets(previous?.ruleSet, rulesToMerge) : tagging.ruleSet
    return decideRegistration(call, {
      ...original,
      subject,
      version: newVersion,
      id: ANY_ID,
      metadata: withVersion(tagging.metadata ?? original.metadata, newVersion),
      ruleSet: ruleSet && withoutRules(ruleSet, rulesToRemove ?? []),
      normalize: false,
      tagChanges,
      inheritsTags: false,
      isForced: false,
    })
  })
}
