import type { ConfigTargetType as ConfigType, DocumentedEntry } from '../../../../kafka-client/admin/configs.js'

export type { ConfigType }

export type Setting = DocumentedEntry['overridden'][number]

/** A config as the page shows it. Its `description` has no HTML. */
export interface ConfigOption extends DocumentedEntry {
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
