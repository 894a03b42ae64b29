/** Subjects and their versions, as the commands and the console show them. */

export interface SubjectVersion {
  readonly subject: string
  readonly version: number
}

export interface SchemaReference extends SubjectVersion {
  readonly name: string
}

export interface SubjectRow {
  readonly subject: string
  /** The latest version, or null if the user may not read it. */
  readonly latest: { readonly version: number; readonly id: number; readonly type: string } | null
}

export interface SubjectList {
  /** The number of subjects that match. */
  readonly total: number
  readonly subjects: readonly SubjectRow[]
}

export interface SubjectLevel {
  /** The compatibility level, or null if the user may not read it. */
  readonly level: string | null
  readonly isInherited: boolean
}

export interface SubjectDetail extends SubjectLevel {
  /** All versions, oldest first. */
  readonly versions: readonly { readonly version: number; readonly isDeleted: boolean }[]
}

export interface Version extends SubjectVersion {
  readonly id: number
  readonly type: string
  readonly schema: string
  /** The references. `target` is the referenced subject, qualified with its context. */
  readonly references: readonly (SchemaReference & { readonly target: string })[]
  readonly metadata: unknown
  readonly ruleSet: unknown
}

export interface Usage {
  readonly versions: readonly SubjectVersion[]
  /** The number of referring schemas that are not listed in `versions`. */
  readonly more: number
  /** True if a higher limit would list more. */
  readonly isCut: boolean
}

export interface NewVersion {
  readonly type: string
  readonly schema: string
  readonly references?: readonly SchemaReference[] | undefined
  readonly normalize?: boolean | undefined
  /** Skips the compatibility check. */
  readonly force?: boolean | undefined
}

export interface SchemaVerdict {
  readonly isCompatible: boolean
  readonly reasons: readonly string[]
}

export interface Registered {
  readonly id: number
  /** The version number, or null if the registry does not report it. */
  readonly version: number | null
}
