import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { configRecord } from '../../metadata/image-to-records.js'
import { claimOf, isUsersRate, ownerOfRate, RATE_OPTIONS, throttledPartitions } from '../../planner/throttles.js'
import type { Command } from '../command.js'

/**
 * Removes the throttle rates that a command has left on fenced brokers. The command cannot do that itself, because
 * only a running broker describes and accepts its own configs.
 */
export const removeLeftoverThrottles: Command<void> = ({ image }) => {
  const records = [...image.cluster.brokers].flatMap(([id, { fenced }]) => {
    const own = image.configs.of(ResourceType.BROKER, String(id))
    const left = fenced ? RATE_OPTIONS.filter(name => ownerOfRate(own.get(name)) === 'command') : []
    return left.map(name => configRecord(ResourceType.BROKER, String(id), name, null))
  })
  return { records: records.length > 0 && hasCommandEnded(image) ? records : [], response: undefined }
}

function hasCommandEnded({ configs }: MetadataImage): boolean {
  const cluster = configs.of(ResourceType.BROKER, '')
  // If users have set all cluster-wide rates, a running command has no place for its claim.
  if (claimOf(cluster) !== null || RATE_OPTIONS.every(name => isUsersRate(cluster.get(name)))) return false
  // A move that could not be cancelled keeps its throttle without a claim.
  const isThrottled = (topic: string) => throttledPartitions('command', configs.of(ResourceType.TOPIC, topic)).size > 0
  return !configs.resourceNames(ResourceType.TOPIC).some(isThrottled)
}
