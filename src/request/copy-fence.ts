/**
 * A copy fence is a private tagged field that any decoded request may carry. It names a topic and a copy writer, and
 * the request is refused unless the topic has that writer. So a mirror that was replaced or promoted changes nothing.
 */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { COPY_FENCE_TAG } from '#protocol/ottla/copy-fence-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import {
  COPY_WRITER_OPTION,
  type CopyWriter,
  parseCopyWriter,
  requireCopyWriter,
  unknownWriterError,
} from '../config/copy-writer.js'
import { type MetadataImage, ResourceType } from '../metadata/image.js'
import type { Permissions } from '../security/acl/authorizer.js'

interface ImageHolder {
  readonly image: MetadataImage
}

/** The services that the fence uses. Every node has them. */
interface FenceServices {
  readonly metadata: ImageHolder
  readonly controller: { run(command: (context: ImageHolder) => unknown, options?: unknown): Promise<unknown> }
}

/**
 * Checks a request's fence against this node's metadata. Returns services whose controller checks it again in the same
 * step as each command, because a node's metadata may lag. Throws ApiError.
 */
export function applyCopyFence<Services>(services: Services, request: Tagged, permissions: Permissions): Services {
  permissions.require('ALTER', 'CLUSTER')
  const fence = COPY_FENCE_TAG.read(request)
  const writer = parseCopyWriter(fence?.writer)
  if (fence === null || writer === null) throw new ApiError(ErrorCode.INVALID_REQUEST, 'The copy fence is malformed.')
  const { metadata, controller } = services as FenceServices
  checkFence(metadata.image, fence.topic, writer)
  const run: typeof controller.run = (command, options) =>
    controller.run(context => {
      checkFence(context.image, fence.topic, writer)
      return command(context)
    }, options)
  return { ...services, controller: { run } }
}

function checkFence({ topics, configs }: MetadataImage, topic: string, writer: CopyWriter): void {
  if (topics.byName(topic) === undefined) throw unknownWriterError(topic)
  requireCopyWriter(topic, parseCopyWriter(configs.of(ResourceType.TOPIC, topic).get(COPY_WRITER_OPTION)), writer)
}
