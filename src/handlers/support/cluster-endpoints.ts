import { ErrorCode } from '#protocol/errors.js'
import { isOnlineDirectory } from '../../metadata/directory-id.js'
import {
  type BrokerRegistration,
  type ClusterImage,
  NO_LEADER,
  type PartitionImage,
  type RegisteredEndpoint,
} from '../../metadata/image.js'

/** The endpoint of a node on a listener; undefined if it has none there. */
export function endpointOf(
  node: { readonly endpoints: readonly RegisteredEndpoint[] },
  listenerName: string,
): RegisteredEndpoint | undefined {
  return node.endpoints.find(endpoint => endpoint.name === listenerName)
}

/** Whether clients of a listener can use a broker: it is unfenced and has an endpoint there. */
export function isReachable(broker: BrokerRegistration | undefined, listenerName: string): boolean {
  return broker !== undefined && !broker.fenced && endpointOf(broker, listenerName) !== undefined
}

/** The brokers that clients of a listener can use. */
export function reachableBrokers(cluster: ClusterImage, listenerName: string): readonly BrokerRegistration[] {
  return [...cluster.brokers.values()].filter(broker => isReachable(broker, listenerName))
}

/**
 * The broker that responses name as the controller. Clients cannot reach the real controller, but any broker forwards
 * their admin requests. Returns this broker if it is reachable, otherwise another broker, or -1 if there is none.
 */
export function controllerForClients(cluster: ClusterImage, listenerName: string, brokerId: number): number {
  if (isReachable(cluster.broker(brokerId), listenerName)) return brokerId
  return reachableBrokers(cluster, listenerName)[0]?.id ?? -1
}

/** The leader of a partition as a client sees it. */
export interface LeaderView {
  readonly leaderId: number
  readonly errorCode: ErrorCode
}

/**
 * Returns a partition's leader for the clients of a listener. If the leader is fenced or lacks that listener, the error
 * is LISTENER_NOT_FOUND. Older request versions (`tellsListener` false) get LEADER_NOT_AVAILABLE instead.
 */
export function leaderFor(
  cluster: ClusterImage,
  partition: PartitionImage,
  listenerName: string,
  tellsListener: boolean,
): LeaderView {
  const leader = cluster.broker(partition.leader)
  if (isReachable(leader, listenerName)) return { leaderId: partition.leader, errorCode: ErrorCode.NONE }
  const isRegistered = leader !== undefined && tellsListener
  const errorCode = isRegistered ? ErrorCode.LISTENER_NOT_FOUND : ErrorCode.LEADER_NOT_AVAILABLE
  return { leaderId: NO_LEADER, errorCode }
}

/** Replicas that cannot be used: the broker is unreachable on this listener, or the log directory is offline. */
export function offlineReplicas(cluster: ClusterImage, partition: PartitionImage, listenerName: string): number[] {
  return partition.replicas.filter((replica, at) => {
    const broker = cluster.broker(replica)
    return !isReachable(broker, listenerName) || !isOnlineDirectory(partition.directories[at]!, broker!.directories)
  })
}
