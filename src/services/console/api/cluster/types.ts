/** Identifies the cluster. A field is null if the cluster does not report it. */
export interface ClusterInfo {
  /** The name that the console was given for the cluster. */
  readonly name: string | null
  readonly id: string | null
  /** Tells the cluster from others with its id. A tab repeats these fields in the header `ottla-cluster`. */
  readonly traits: { readonly foundedMs?: number; readonly offsetsTopicId?: string | null }
  /** The Ottla version of the broker that serves the console. Null for the standalone `ottla console`. */
  readonly ottlaVersion: string | null
  /** The cluster's metadata.version, such as '4.1-IV1'. */
  readonly metadataVersion: string | null
}

export interface TieringSupport {
  /** Whether the brokers have an object store for tiered storage. Null if their configs cannot be read. */
  readonly hasObjectStore: boolean | null
}

export interface MirroredTopics {
  /** The topics that a mirror writes. Topics whose configs the user may not describe are left out. */
  readonly topics: readonly string[]
}
