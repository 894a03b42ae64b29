export type ConfigType = 'topic' | 'broker' | 'cluster' | 'group'

export interface Setting {
  readonly name: string
  /** Null if there is none, and for secrets. */
  readonly value: string | null
  /** A ConfigType, 'file' or 'default'. */
  readonly source: string
}

export interface ConfigOption extends Setting {
  readonly sensitive: boolean
  readonly isReadOnly: boolean
  /** Plain text. */
  readonly description: string | null
  /** The strongest comes first. */
  readonly overridden: readonly Setting[]
}

export interface ConfigListing {
  readonly options: readonly ConfigOption[]
  readonly gaps: readonly string[]
}

export interface ConfigOutcome {
  /** False if the change may delete records, and the request lacked `mayDeleteRecords`. */
  readonly isChanged: boolean
  /** What else such a change would destroy. */
  readonly warning?: string
}
