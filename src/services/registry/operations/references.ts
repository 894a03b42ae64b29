import { FormatError, type ResolvedReference } from '../../../serde/formats/format.js'
import { referenceKey } from '../../../serde/registry/state/content.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf, qualify } from '../../../serde/registry/state/subject-name.js'
import type { SchemaReference } from '../../../serde/registry/types.js'

/** Limits for the direct and indirect references of one schema. */
export const REFERENCES_MAX = 1000
const TEXT_LENGTH_MAX = 4 * 1024 * 1024

export interface Referrer {
  readonly subject: string
  readonly references: readonly SchemaReference[]
}

/** Returns the qualified subject of a reference. The context defaults to that of the referring subject. */
export function targetSubject(referrer: string, reference: SchemaReference): string {
  return qualify(reference.subject, contextOf(referrer))
}

/** Returns the version that a reference names. Throws FormatError if it does not exist. */
export function targetOf(state: RegistryState, referrer: string, reference: SchemaReference): SchemaVersion {
  const subject = targetSubject(referrer, reference)
  const target = state.version(subject, reference.version)
  if (target !== undefined) return target
  throw new FormatError(`No schema reference found for subject "${subject}" and version ${reference.version}`)
}

/** Collects all direct and indirect references, in dependency order. Throws FormatError. */
export function resolveReferences(state: RegistryState, root: Referrer): ResolvedReference[] {
  const resolved: ResolvedReference[] = []
  const names = new Set<string>()
  let length = 0
  const visit = ({ subject, references }: Referrer): void => {
    for (const reference of references) {
      if (names.has(reference.name)) continue
      names.add(reference.name)
      const target = targetOf(state, subject, reference)
      length += reference.name.length + target.schema.length
      if (names.size > REFERENCES_MAX) throw new FormatError(`The schema has more than ${REFERENCES_MAX} references`)
      if (length > TEXT_LENGTH_MAX) throw new FormatError(`The references have more than ${TEXT_LENGTH_MAX} characters`)
      visit(target)
      resolved.push({ name: reference.name, text: target.schema })
    }
  }
  visit(root)
  return resolved
}

export function normalizedReferences(references: readonly SchemaReference[]): SchemaReference[] {
  const distinct = new Map(references.map(reference => [referenceKey(reference), reference]))
  return [...distinct.values()].sort((a, b) => {
    if (a.subject === b.subject) return a.version - b.version
    return a.subject < b.subject ? -1 : 1
  })
}
