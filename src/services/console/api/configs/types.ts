export type ConfigType = 'topic' | 'broker' | 'cluster' | 'group'

export interface Setting {
  readonly name: string
  /** Null if the option is unset or secret. */
  readonly value: string | null
  /** Where the value is set: a ConfigType, 'file' or 'default'. */
  readonly source: string
}

export interface ConfigOption extends Setting {
  readonly sensitive: boolean
  readonly isReadOnly: boolean
  /** The documentation of the option, without HTML. */
  readonly description: string | null
  /** The settings that this value overrides, highest precedence first. */
  readonly overridden: readonly Setting[]
  /** Present if the option has no effect, or if it is a cluster default that a per-broker value overrides. */
  readonly warning?: { readonly kind: 'no effect' | 'overridden'; readonly text: string }
}

export interface ConfigListing {
  readonly options: readonly ConfigOption[]
  readonly gaps: readonly string[]
}

export interface ConfigOutcome {
  /** False if the change was refused because it may delete records. Set `mayDeleteRecords` to confirm it. */
  readonly isChanged: boolean
  /**
   * After a change: why the new value does not apply. Otherwise an extra warning for the confirmation dialog, if the
   * change would destroy more than this topic's records.
   */
  readonly warning?: string
}
