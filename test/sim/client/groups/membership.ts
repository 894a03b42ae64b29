/** The member has lost its partitions and joins again. */
export class PartitionsLost extends Error {}
/** The member cannot go on. Its application starts a new one. */
export class Refused extends Error {}

/** The part of a member that speaks one group protocol. Partitions are named like `orders-0`. */
export interface GroupMembership {
  readonly memberId: string
  readonly instanceId: string | null
  /** The member epoch or the generation. Not positive outside the group. */
  readonly epoch: number
  subscribes(topic: string): boolean
  /** Changes the subscription, if the protocol allows that. */
  resubscribe(): void
  /** Joins, or sends a heartbeat. Returns the assignment; null if it has not changed. */
  heartbeat(owned: readonly string[]): Promise<readonly string[] | null>
  leave(): Promise<void>
}

export function topicOf(partition: string): string {
  return partition.slice(0, partition.lastIndexOf('-'))
}

export function indexOf(partition: string): number {
  return Number(partition.slice(partition.lastIndexOf('-') + 1))
}

export function byTopic(names: readonly string[]): { topic: string; partitions: number[] }[] {
  return [...new Set(names.map(topicOf))].map(topic => {
    return { topic, partitions: names.filter(name => topicOf(name) === topic).map(indexOf) }
  })
}

export function partitionNames(topic: string, partitions: Iterable<number>): string[] {
  return Array.from(partitions, partition => `${topic}-${partition}`)
}
