import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Millis } from '#src/runtime/ports.js'
import { type PartitionHistory, Violation } from '../checkers/history.js'
import { asFailedAttempt } from '../sick/progress.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'
import { produceRequest } from './write-one.js'

interface Options {
  /** The invariant that a missing record violates. */
  readonly rule: string
  readonly acks: number
  /** Returns the pause before the next record. */
  readonly intervalMs: () => Millis
  /**
   * When a record with acks=0 counts as accepted. With `sent`, it does so wherever it arrives, so the check also fails
   * if a hand-over leaves such a producer writing to the old leader.
   */
  readonly acceptedOnce: 'sent' | 'confirmed'
}

/** Writes to one partition, and checks that every accepted record is kept, unless its broker has been excused. */
export class AcceptedRecords {
  readonly history: PartitionHistory
  longestPauseMs: Millis = 0
  readonly #options: Options
  readonly #accepted: { readonly value: string; readonly brokerId: number }[] = []
  readonly #fencedIds = new Set<number>()
  readonly #writing: Promise<void>
  #isOver = false

  constructor(world: World, history: PartitionHistory, options: Options) {
    this.history = history
    this.#options = options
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
    const { rule, acks } = this.#options
    if (this.#accepted.length === 0) throw new Violation(`no record was accepted in ${this.history.name}`)
    const kept = new Set(values)
    const lost = this.#accepted.find(({ value, brokerId }) => !kept.has(value) && !this.#fencedIds.has(brokerId))
    if (lost === undefined) return
    const text = `node ${lost.brokerId} has accepted ${lost.value} with acks=${acks}, but it is missing`
    throw new Violation(`${rule}: ${text}`)
  }

  async #write(client: ClusterClient): Promise<void> {
    const { topic, partition } = this.history
    let acceptedAt: Millis | null = null
    for (let number = 0; !this.#isOver; number++) {
      const brokerId = await client.leaderOf(topic, partition, () => this.#isOver)
      if (brokerId === null) break
      const writer = client.clientId
      const value = `${writer}-${number}`
      this.history.willSend({ value, writer, number, isIdempotent: false, isSentOnce: true, isAcknowledged: false })

      if (await this.#send(client, brokerId, value)) {
        const now = client.clock.now()
        this.#accepted.push({ value, brokerId })
        this.longestPauseMs = Math.max(this.longestPauseMs, now - (acceptedAt ?? now))
        acceptedAt = now
      } else await client.refreshQuietly([topic])
      await client.pause(this.#options.intervalMs())
    }
    if (this.#options.acceptedOnce === 'confirmed') return
    // Requests are answered in order, so this waits for the records that are still on their way.
    await client.ask(this.#accepted.at(-1)!.brokerId, ApiVersions, 0, {}).catch(asFailedAttempt)
  }

  async #send(client: ClusterClient, brokerId: number, value: string): Promise<boolean> {
    const { acks, acceptedOnce } = this.#options
    const request = produceRequest(client, this.history, Buffer.from(value), acks)
    try {
      if (acks === 0) {
        if (acceptedOnce === 'sent') return await client.tell(brokerId, Produce, 9, request).then(() => true)
        // A broker that refuses such a write closes the connection. So the answer to a later request is an acceptance.
        await client.tell(brokerId, Produce, 9, request)
        await client.ask(brokerId, ApiVersions, 0, {})
        return true
      }
      const { errorCode } = (await client.ask(brokerId, Produce, 9, request)).responses[0]!.partitionResponses[0]!
      if (errorCode !== ErrorCode.NONE && !isPassing(errorCode)) throw unexpected('Produce', errorCode)
      return errorCode === ErrorCode.NONE
    } catch (error) {
      return asFailedAttempt(error)
    }
  }
}
