import { Place } from '../../../base/place.js'
import type { ParsedSchema, SchemaType } from '../../../serde/formats/format.js'
import type { InputAcl } from './acl-rules.js'
import type { InputGroup } from './group-input.js'
import type { OwnedNames } from './ownership.js'
import type { InputQuota } from './quota-input.js'
import type { InputTopic } from './topic-input.js'
import type { InputUser } from './user-input.js'

/** What a file wants a cluster to have. It has passed all checks that need no cluster. */
export interface Definition {
  /** The cluster-wide broker configs. The name is empty. */
  readonly cluster: InputGroup
  /** All topics, including those that appear only under `records`. */
  readonly topics: readonly InputTopic[]
  readonly groups: readonly InputGroup[]
  readonly subjects: ReadonlyMap<string, InputSubject>
  readonly users: readonly InputUser[]
  readonly acls: readonly InputAcl[]
  readonly quotas: readonly InputQuota[]
  readonly owns: readonly OwnedNames[]
}

export interface InputSubject<Version extends InputVersion = InputVersion> {
  readonly level: string | null
  /** The subject's versions, oldest first. There is at least one. */
  readonly versions: readonly Version[]
  readonly place: Place
}

/** A schema that a subject lists, or a file that such a schema imports. */
export interface InputVersion {
  /** A hash of the subject, the text and the references. */
  readonly key: string
  readonly subject: string
  readonly type: SchemaType
  readonly text: string
  readonly isImport: boolean
  /** True if it is registered without a check of its compatibility. */
  readonly isForced?: boolean
  /** The direct references. `subject` is written as the registry gets it. */
  readonly uses: readonly { readonly name: string; readonly subject: string; readonly target: InputVersion }[]
  readonly place: Place
  parse(): ParsedSchema
}

export const EMPTY_DEFINITION: Definition = {
  cluster: { name: '', config: new Map(), place: new Place([]) },
  topics: [],
  groups: [],
  subjects: new Map(),
  users: [],
  acls: [],
  quotas: [],
  owns: [],
}

/** Lists the versions and all that they reference, without duplicates. Each comes after those that it needs. */
export function inDependencyOrder(subjects: Definition['subjects']): InputVersion[] {
  const predecessors = new Map<string, InputVersion | undefined>()
  for (const { versions } of subjects.values()) {
    for (const [index, { key }] of versions.entries())
      if (!predecessors.has(key)) predecessors.set(key, versions[index - 1])
  }
  const seen = new Set<string>()
  const ordered: InputVersion[] = []
  const visit = (version: InputVersion | undefined): void => {
    if (version === undefined || seen.has(version.key)) return
    seen.add(version.key)
    visit(predecessors.get(version.key))
    for (const { target } of version.uses) visit(target)
    ordered.push(version)
  }
  for (const { versions } of subjects.values()) versions.forEach(visit)
  return ordered
}
