import type { LogConfig } from '#storage/log/log-config.js'
import type { LogTiering } from '#storage/log/tiering/tiering-types.js'

/** The options of a tiered log without any retention, except as `tiering` says. */
export function tiered(tiering: Partial<LogTiering> = {}, changes: Partial<LogConfig> = {}): Partial<LogConfig> {
  const defaults = { localRetentionMs: -1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: -1 }
  return { retentionMs: -1, tiering: { ...defaults, isCopyDisabled: false, ...tiering }, ...changes }
}
