export type ConfigType = 'topic' | 'broker' | 'cluster' | 'group'

export interface Setting {
  readonly name: string
  /** Null if the config is unset or secret. */
  readonly value: string | null
  /** Where the value is set: a ConfigType, 'file' or 'default'. */
  readonly source: string
}

export interface ConfigOption extends Setting {
  readonly sensitive: boolean
  readonly isReadOnly: boolean
  /** The documentation of the config, without HTML. */
  readonly description: string | null
  /** The settings that this value overrides, highest precedence first. */
  readonly overridden: readonly Setting[]
  /** Present if the config has no effect, or if a per-broker value overrides this cluster-wide default. */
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
   * If the config was changed, this says why the new value has no effect. If the change needs a confirmation, this
   * warns that it would destroy more than the topic's own records.
   */
  readonly warning?: string
}
