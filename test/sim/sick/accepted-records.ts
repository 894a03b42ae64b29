import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Produce } from '#protocol/messages/produce.js'
import { type PartitionHistory, Violation } from '../checkers/history.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import { produceRequest } from '../client/write-one.js'
import type { World } from '../world.js'
import { asFailedAttempt } from './progress.js'

const INTERVAL_MS = 500

/**
 * Leadership is given, not taken: writes to one partition with acks=0 or acks=1, and checks that every accepted record
 * is kept, unless the broker that accepted it has lost the partition by being fenced.
 *
 * A record with acks=0 counts as accepted once it is sent, wherever it arrives. So the check also fails if a hand-over
 * leaves such a producer writing to the old leader.
 */
export class AcceptedRecords {
  readonly #history: PartitionHistory
  readonly #acks: 0 | 1
  readonly #accepted: { readonly value: string; readonly brokerId: number }[] = []
  readonly #fencedIds = new Set<number>()
  readonly #writing: Promise<void>
  #isOver = false

  constructor(world: World, history: PartitionHistory, acks: 0 | 1) {
    this.#history = history
    this.#acks = acks
    const client = world.client(history.name)
    this.#writing = world.spawn(client.process, () => this.#write(client))
  }

  /** Call this when the partition leaves a broker whose session has expired, or whose process has died. */
  excuse(brokerId: number): void {
    this.#fencedIds.add(brokerId)
  }

  stop(): Promise<void> {
    this.#isOver = true
    return this.#writing
  }

  check(values: Iterable<string>): void {
    const kept = new Set(values)
    const lost = this.#accepted.find(({ value, brokerId }) => !kept.has(value) && !this.#fencedIds.has(brokerId))
    if (lost === undefined) return
    const text = `node ${lost.brokerId} has accepted ${lost.value} with acks=${this.#acks}, but it is missing`
    throw new Violation(`leadership is given, not taken: ${text}`)
  }

  async #write(client: ClusterClient): Promise<void> {
    const { topic, partition } = this.#history
    for (let number = 0; !this.#isOver; number++) {
      const brokerId = await client.leaderOf(topic, partition, () => this.#isOver)
      if (brokerId === null) break
      const writer = client.clientId
      const value = `${writer}-${number}`
      this.#history.willSend({ value, writer, number, isIdempotent: false, isSentOnce: true, isAcknowledged: false })
      if (await this.#send(client, brokerId, value)) this.#accepted.push({ value, brokerId })
      else await client.refreshQuietly([topic])
      await client.pause(INTERVAL_MS)
    }
    // Requests are answered in order, so this waits for the records that are still on their way.
    await client.ask(this.#accepted.at(-1)!.brokerId, ApiVersions, 0, {}).catch(asFailedAttempt)
  }

  async #send(client: ClusterClient, brokerId: number, value: string): Promise<boolean> {
    const request = produceRequest(client, this.#history, Buffer.from(value), this.#acks)
    try {
      if (this.#acks === 0) return await client.tell(brokerId, Produce, 9, request).then(() => true)
      const { errorCode } = (await client.ask(brokerId, Produce, 9, request)).responses[0]!.partitionResponses[0]!
      if (errorCode !== ErrorCode.NONE && !isPassing(errorCode)) throw unexpected('Produce', errorCode)
      return errorCode === ErrorCode.NONE
    } catch (error) {
      return asFailedAttempt(error)
    }
  }
}
