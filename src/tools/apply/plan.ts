/** The state of a cluster, and the plan that leads from it to a definition. */
import type { Place } from '../../base/place.js'
import type { ConfigMap } from '../../config/layers.js'
import type { Acl } from '../../kafka-client/admin/acls.js'
import type { QuotaOwner } from '../../kafka-client/admin/quotas.js'
import type { ScramMechanism } from '../../metadata/scram-keys.js'
import type { Registered, Version } from '../../serde/registry/types.js'
import type { InputVersion } from './file/definition.js'
import type { InputTopic } from './file/topic-input.js'
import type { InputUser } from './file/user-input.js'

export interface Configs {
  /** The configs that are set on this resource. The value of a secret is null. */
  readonly own: ReadonlyMap<string, string | null>
  readonly inherited?: ConfigMap
}

export interface TopicState extends Configs {
  readonly id: string
  readonly isInternal: boolean
  readonly partitions: number
  readonly replicationFactor: number
}

export interface SubjectState {
  /** The live versions, oldest first. */
  readonly versions: readonly Version[]
  /** The subject's own registry config, and the level that it has without one. They are read only if needed. */
  readonly config?: { readonly compatibilityLevel?: string }
  readonly inheritedLevel?: string | null
}

export interface RegistryState {
  readonly subjects: ReadonlyMap<string, SubjectState>
  /** The versions of the definition that the registry has, by their key. */
  readonly registered: ReadonlyMap<string, Registered>
}

/** It has at least those objects and configs of a cluster that a definition lists or owns. */
export interface ClusterState extends RegistryState {
  readonly cluster: Configs
  readonly topics: ReadonlyMap<string, TopicState>
  readonly groups: ReadonlyMap<string, Configs>
  /** The iterations of each user's credentials, by mechanism. */
  readonly users: ReadonlyMap<string, ReadonlyMap<string, number>>
  readonly acls: readonly Acl[]
  readonly quotas: readonly (Configs & { readonly owner: QuotaOwner })[]
}

/** One value that a step changes. Null stands for a value that is not set. */
export interface Field {
  readonly name: string
  readonly previous: string | null
  readonly value: string | null
  /** The default that has applied so far, if it is known. */
  readonly inherited?: string | undefined
}

type Change =
  | { readonly type: 'createTopic'; readonly topic: InputTopic }
  | { readonly type: 'addPartitions'; readonly count: number }
  | { readonly type: 'deleteTopic'; readonly id: string }
  | { readonly type: 'setConfigs'; readonly resource: 'cluster' | 'topic' | 'group' }
  | { readonly type: 'setQuotas'; readonly owner: QuotaOwner }
  | { readonly type: 'createAcl'; readonly acl: Acl }
  | { readonly type: 'deleteAcl'; readonly acl: Acl }
  | {
      readonly type: 'setPassword'
      readonly user: InputUser
      readonly mechanisms: readonly ScramMechanism[]
      readonly iterations: number
    }
  | { readonly type: 'deletePassword'; readonly mechanisms: readonly ScramMechanism[] }
  | { readonly type: 'setLevel' }
  | { readonly type: 'register'; readonly version: InputVersion }
  | { readonly type: 'deleteVersion'; readonly version: Version }

export type Step<Type extends Change['type'] = Change['type']> = Extract<Change, { type: Type }> & {
  readonly action: 'create' | 'change' | 'delete'
  /** The name of the topic, group, subject or user. An ACL and the owner of quotas are described in words. */
  readonly name: string
  readonly fields: readonly Field[]
  /** Where the file has this object. An object that the file lacks has only its name here. */
  readonly place: Place
}

/** A difference for which there is no step. `command` has the arguments of the `ottla` command that removes it. */
export interface Remark {
  readonly place: Place
  readonly text: string
  readonly command?: readonly string[]
}

export interface Plan {
  /** The steps, in dependency order. */
  readonly steps: Step[]
  /** What the definition asks for, but no step can do. */
  readonly problems: Remark[]
  /** What stays different on purpose. */
  readonly notes: Remark[]
}

export function stepsOf<Type extends Step['type']>(steps: readonly Step[], ...types: Type[]): Step<Type>[] {
  return steps.filter((step): step is Step & Step<Type> => types.includes(step.type as Type))
}
