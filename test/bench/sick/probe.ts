/**
 * A producer that adds as little as possible to a pause, so that it shows when the cluster could take writes again.
 *
 * It asks every node for metadata four times a second, and believes the highest leader epoch. A connection carries one
 * request at a time, and a request has only partitions with the same replicas. Therefore a stuck node or partition
 * does not delay the others. When a partition gets a new leader, the probe does not wait for the old one to respond.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { type Peer, PeerError } from '#src/peers/peer.js'
import type { Cluster } from './cluster.js'

const REFRESH_MS = 250
const RETRY_MS = 50
const TICK_MS = 20

export interface ProbeOptions {
  readonly topic: string
  /** The time between an acknowledgement and the next record for the same partition. */
  readonly intervalMs: number
  readonly timeoutMs: number
  /** The batch to send every time. By default, each attempt has a record with a new value. */
  readonly batch?: Uint8Array
  readonly onAcknowledged?: (partition: number, value: string) => void
}

interface Partition {
  readonly index: number
  readonly replicas: string
  readonly leaderId: number
  leaderEpoch: number
  /** Infinity while a request is in flight. */
  dueAt: number
}

export class Probe {
  readonly #cluster: Cluster
  readonly #options: ProbeOptions
  /** An entry is replaced when its leader changes, so a late response of the old leader does not affect it. */
  readonly #partitions = new Map<number, Partition>()
  readonly #idlePeers: ReadonlyMap<number, Peer[]>
  readonly #timer = setInterval(() => this.#sendDue(), TICK_MS)
  #attempts = 0
  #isStopped = false

  constructor(cluster: Cluster, options: ProbeOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#idlePeers = new Map(cluster.ids.map(id => [id, []]))
    for (const id of cluster.ids) void this.#watchLeaders(id)
  }

  stop(): void {
    this.#isStopped = true
    clearInterval(this.#timer)
  }

  async #watchLeaders(nodeId: number): Promise<void> {
    const request = { topics: [{ name: this.#options.topic }], allowAutoTopicCreation: false }
    while (!this.#isStopped) {
      const nextRefresh = pause(REFRESH_MS)
      const response = this.#isResting() ? null : await this.#send(nodeId, peer => peer.send(Metadata, 9, request))
      for (const partition of response?.topics[0]?.partitions ?? []) {
        const { partitionIndex: index, leaderId, leaderEpoch, replicaNodes } = partition
        const known = this.#partitions.get(index)
        if (leaderId < 0 || leaderEpoch < (known?.leaderEpoch ?? 0)) continue
        if (leaderId === known?.leaderId) known.leaderEpoch = leaderEpoch
        else this.#partitions.set(index, { index, replicas: replicaNodes.join(), leaderId, leaderEpoch, dueAt: 0 })
      }
      this.#sendDue()
      await nextRefresh
    }
  }

  /** True while no record is in flight or due soon. Metadata for thousands of partitions is too costly to poll then. */
  #isResting(): boolean {
    const soon = Date.now() + REFRESH_MS
    const partitions = [...this.#partitions.values()]
    return partitions.length > 0 && partitions.every(({ dueAt }) => dueAt > soon && dueAt !== Infinity)
  }

  #sendDue(): void {
    if (this.#isStopped) return
    const now = Date.now()
    const requests = new Map<string, Partition[]>()
    for (const partition of this.#partitions.values()) {
      if (partition.dueAt > now) continue
      partition.dueAt = Infinity
      const key = `${partition.leaderId} ${partition.replicas}`
      if (!requests.has(key)) requests.set(key, [])
      requests.get(key)!.push(partition)
    }
    for (const partitions of requests.values()) void this.#produce(partitions)
  }

  async #produce(partitions: readonly Partition[]): Promise<void> {
    const { topic: name, timeoutMs, intervalMs, batch, onAcknowledged } = this.#options
    const value = String(this.#attempts++)
    const records = batch ?? batchOf([Buffer.from(value)])
    const topicData = [{ name, partitionData: partitions.map(({ index }) => ({ index, records })) }]
    const request = { transactionalId: null, acks: -1, timeoutMs, topicData }
    const response = await this.#send(partitions[0]!.leaderId, peer => peer.send(Produce, 9, request))

    const errorCodes = new Map(response?.responses[0]?.partitionResponses.map(one => [one.index, one.errorCode]))
    const now = Date.now()
    for (const partition of partitions) {
      const isAcknowledged = errorCodes.get(partition.index) === ErrorCode.NONE
      partition.dueAt = now + (isAcknowledged ? intervalMs : RETRY_MS)
      if (isAcknowledged && !this.#isStopped) onAcknowledged?.(partition.index, value)
    }
    if (intervalMs === 0) this.#sendDue()
  }

  /** Sends a request on an idle or new connection. Returns null if there is no response in time. */
  async #send<Response>(nodeId: number, send: (peer: Peer) => Promise<Response>): Promise<Response | null> {
    const idle = this.#idlePeers.get(nodeId)!
    while (idle.at(-1)?.isClosed) idle.pop()
    try {
      const peer = idle.pop() ?? (await this.#cluster.connect(nodeId, this.#options.timeoutMs))
      const response = await send(peer)
      idle.push(peer)
      return response
    } catch (error) {
      if (error instanceof PeerError) return null
      throw error
    }
  }
}

export function batchOf(values: readonly Uint8Array[]): Uint8Array {
  return buildBatch({ records: values.map(value => ({ timestamp: Date.now(), key: null, value, headers: [] })) })
}
