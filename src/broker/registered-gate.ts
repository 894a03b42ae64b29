import type { MetadataSubscriber } from '../metadata/delta.js'
import { imageDifference } from '../metadata/image-difference.js'
import { MetadataState } from '../metadata/state/metadata-state.js'

/**
 * Withholds metadata from subscribers that act on partitions until this process is registered. Earlier metadata is
 * about the previous process of this broker, and may name it as leader in an epoch whose records a crash destroyed.
 * The controller removes these leaderships before it registers the new process, so subscribers never see them.
 * After the registration, each subscriber gets the whole image as its first delta.
 */
export function gateUntilRegistered(
  nodeId: number,
  incarnationId: string,
  subscribers: readonly MetadataSubscriber[],
): MetadataSubscriber[] {
  return subscribers.map(subscriber => {
    let isOpen = false
    return {
      name: subscriber.name,
      onMetadata: (delta, image) => {
        if (isOpen) return subscriber.onMetadata(delta, image)
        if (image.cluster.broker(nodeId)?.incarnationId !== incarnationId) return
        isOpen = true
        return subscriber.onMetadata(imageDifference(new MetadataState(), image), image)
      },
    }
  })
}
