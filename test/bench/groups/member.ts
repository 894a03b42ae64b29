/**
 * A member of a consumer or share group that costs little CPU time. Like the Java client, it sends only the fields that
 * have changed, acknowledges a new assignment at once, and otherwise waits for the interval in the last response.
 * An error in a response ends the benchmark.
 */

import { randomBytes } from 'node:crypto'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import type { Peer } from '#src/peers/peer.js'
import type { NamedTopic } from '../../compat/assignors/cases.js'
import { until } from '../../support/wait.js'
import { check, TIMEOUT_MS } from './requests.js'

const LEAVE_EPOCH = -1
const REBALANCE_TIMEOUT_MS = 300_000

export interface Subscription {
  readonly type: 'consumer' | 'share'
  readonly groupId: string
  readonly topic: NamedTopic
}

export class Member {
  readonly memberId = randomBytes(16).toString('base64url')
  readonly peer: Peer
  readonly subscription: Subscription
  epoch = 0
  partitions: readonly number[] = []
  heartbeats = 0
  respondedAtMs = 0
  intervalMs = 0
  /** Lower only to warm up the broker. */
  intervalMsMax = Infinity
  #mustAcknowledge = false
  #timer: NodeJS.Timeout | undefined
  #inFlight: Promise<void> | undefined

  constructor(peer: Peer, subscription: Subscription) {
    this.peer = peer
    this.subscription = subscription
  }

  start(delayMs: number): void {
    this.#timer = setTimeout(() => {
      this.#inFlight = this.#heartbeat()
    }, delayMs)
  }

  async pause(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    await this.#inFlight
  }

  async leave(): Promise<void> {
    await this.pause()
    check('leave', await this.#send(LEAVE_EPOCH))
  }

  async #heartbeat(): Promise<void> {
    do {
      const { memberEpoch, heartbeatIntervalMs, assignment } = check('heartbeat', await this.#send(this.epoch))
      const partitions = assignment && [...(assignment.topicPartitions[0]?.partitions ?? [])].sort((a, b) => a - b)
      this.#mustAcknowledge = partitions !== null && partitions.join() !== this.partitions.join()
      this.partitions = partitions ?? this.partitions
      this.epoch = memberEpoch
      this.intervalMs = heartbeatIntervalMs
      this.respondedAtMs = performance.now()
      this.heartbeats++
    } while (this.#mustAcknowledge)
    if (this.#timer !== undefined) this.start(Math.min(this.intervalMs, this.intervalMsMax))
  }

  #send(memberEpoch: number) {
    const { type, groupId, topic } = this.subscription
    const joins = memberEpoch === 0
    const request = { groupId, memberId: this.memberId, memberEpoch, subscribedTopicNames: joins ? [topic.name] : null }
    if (type === 'share') return this.peer.send(ShareGroupHeartbeat, 1, request)
    const owned = this.partitions.length === 0 ? [] : [{ topicId: topic.id, partitions: this.partitions }]
    return this.peer.send(ConsumerGroupHeartbeat, 1, {
      ...request,
      rebalanceTimeoutMs: joins ? REBALANCE_TIMEOUT_MS : -1,
      topicPartitions: joins || this.#mustAcknowledge ? owned : null,
    })
  }
}

export function startEvenly(members: readonly Member[], periodMs: number): void {
  for (const [index, member] of members.entries()) member.start((periodMs * index) / members.length)
}

/** For a group with as many members as partitions: all have the same epoch, and each has a partition of its own. */
export function isStable(members: readonly Member[]): boolean {
  return (
    members.every(({ epoch, partitions }) => epoch === members[0]!.epoch && partitions.length === 1) &&
    new Set(members.map(({ partitions }) => partitions[0])).size === members.length
  )
}

export async function awaitMembers(what: string, isDone: () => boolean): Promise<void> {
  await until(isDone, Boolean, { what, timeoutMs: TIMEOUT_MS, pause: 2 })
}

export async function pauseAll(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map(member => member.pause()))
}

export async function closeAll(members: readonly Member[]): Promise<void> {
  await pauseAll(members)
  await Promise.all(members.map(member => member.leave()))
  for (const { peer } of members) peer.close()
}
