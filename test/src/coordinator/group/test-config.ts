import type { GroupConfig } from '#src/coordinator/group/group-config.js'

/** The configs for classic groups and committed offsets. Each test overrides those that matter to it. */
export const GROUP_CONFIG = {
  sessionTimeoutMsMin: 6000,
  sessionTimeoutMsMax: 1_800_000,
  initialRebalanceDelayMs: 0,
  membersMax: 100,
  offsetMetadataBytesMax: 4096,
  offsetsRetentionMs: 604_800_000,
  offsetsRetentionCheckIntervalMs: 600_000,
} satisfies GroupConfig
