/** Keeps changes of ACLs from locking out the nodes. The active controller checks, and so does a forwarding broker. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Command } from '../../controller/command.js'
import type { PublishedMetadata } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import type { Forwarder } from '../../peers/forwarder.js'
import { type Handler, permissionsOf } from '../../request/handler.js'

export interface NodePermissionsServices {
  readonly nodePermissions?: {
    /** The nodes that have a quorum connection to this one. */
    readonly connectedIds: readonly number[]
    /** Throws POLICY_VIOLATION if the records would take CLUSTER_ACTION from a running node. */
    expectNoLockOut(image: MetadataImage, records: readonly MetadataRecord[]): void
  }
}

/** Checks within the command, which also sees the changes that are not committed yet. */
export function withoutLockOut<Response>(
  { nodePermissions }: NodePermissionsServices,
  command: Command<Response>,
): Command<Response> {
  return context => {
    const result = command(context)
    nodePermissions?.expectNoLockOut(context.image, result.records)
    return result
  }
}

export interface BrokerCheckServices extends NodePermissionsServices {
  readonly metadata: PublishedMetadata
  readonly forwarder: Pick<Forwarder, 'isLocal' | 'catchUp' | 'deadline'>
}

/**
 * Lets a broker check before it forwards, because a node that is only a controller cannot see how the brokers connect
 * to each other. `predict` returns the records that the request would write for the cluster resource.
 */
export function checkedByBroker<Services, Request>(
  inner: Handler<Services>,
  predict: (request: Request, image: MetadataImage) => readonly MetadataRecord[],
): Handler<Services & BrokerCheckServices> {
  return {
    api: inner.api,
    handle: async (services, request, context) => {
      const { nodePermissions, metadata, forwarder } = services
      const findRefusal = (): ApiError | null => {
        try {
          nodePermissions?.expectNoLockOut(metadata.image, predict(request, metadata.image))
          return null
        } catch (error) {
          if (!(error instanceof ApiError)) throw error
          // Other mistakes are for the controller to report.
          return error.code === ErrorCode.POLICY_VIOLATION ? error : null
        }
      }
      const isChecked =
        !forwarder.isLocal && permissionsOf(services, inner.api, context).allowsQuietly('ALTER', 'CLUSTER')
      if (isChecked && findRefusal() !== null) {
        // The ACL that makes this change safe may have gone through another broker a moment ago.
        await forwarder.catchUp(forwarder.deadline())
        const refusal = findRefusal()
        if (refusal !== null) throw refusal
      }
      return inner.handle(services, request, context)
    },
  }
}
