/** The topic that records which segments are in the object store. Metadata responses do not mark it as internal. */
export const REMOTE_METADATA_TOPIC = '__remote_log_metadata'

export const REMOTE_METADATA_WARNING =
  `${REMOTE_METADATA_TOPIC} says which segments the object store has. If it loses records, tiered topics lose their ` +
  'remote records for good.'
