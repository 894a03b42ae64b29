import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import type { AppendPolicy } from '#protocol/records/validate.js'
import type { LogConfig } from '#storage/log/log-config.js'
import type { CopyWriter } from '../../config/copy-writer.js'
import type { SchemaValidation } from '../../config/topic-config.js'
import type { ThrottledReplicas } from '../replication-quota.js'

/** The options of a topic that replication uses. */
export interface PartitionConfig extends LogConfig {
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElectionEnable?: boolean
  readonly remoteLogDeleteOnDisable?: boolean
  readonly schemaValidation?: SchemaValidation | null
  readonly copyWriter?: CopyWriter | null
  /** The leader and follower `*.replication.throttled.replicas` options; null or omitted if they are empty. */
  readonly leaderThrottledReplicas?: ThrottledReplicas | null
  readonly followerThrottledReplicas?: ThrottledReplicas | null
}

/** The options that record validation uses. */
export function buildAppendPolicy(config: PartitionConfig): AppendPolicy {
  const { compressionType } = config
  return {
    messageBytesMax: config.maxMessageBytes,
    timestampType: config.messageTimestampType,
    timestampBeforeMaxMs: config.messageTimestampBeforeMaxMs,
    timestampAfterMaxMs: config.messageTimestampAfterMaxMs,
    isCompacted: config.cleanupPolicy.compact,
    compression: compressionType === 'uncompressed' ? 'none' : compressionType,
    compressionLevel: compressionLevelOf(config),
    recordBytesMax: config.maxDecompressedMessageBytes,
    inflatedBytesMax: INFLATED_AT_ONCE_BYTES_MAX,
    isOnLoop: true,
  }
}

function compressionLevelOf(config: PartitionConfig): number | undefined {
  switch (config.compressionType) {
    case 'gzip':
      return config.compressionGzipLevel
    case 'lz4':
      return config.compressionLz4Level
    case 'zstd':
      return config.compressionZstdLevel
    default:
      return undefined
  }
}
