import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Millis } from '#src/runtime/ports.js'
import { type PartitionHistory, Violation } from '../checkers/history.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import { produceRequest } from '../client/write-one.js'
import { asFailedAttempt } from '../sick/progress.js'
import type { World } from '../world.js'

/** The pause between two records. It is short while a leader moves, so that the followers always lack some. */
const INTERVAL_MS = { moving: 15, calm: 300 }

/** Writes to one partition, and remembers which records it was told are accepted. Nothing excuses the loss of one. */
export class MovesWriter {
  readonly history: PartitionHistory
  longestPauseMs: Millis = 0
  readonly #acks: number
  readonly #accepted: { readonly value: string; readonly brokerId: number }[] = []
  readonly #writing: Promise<void>
  #isOver = false

  constructor(world: World, history: PartitionHistory, acks: number, isMoving: () => boolean) {
    this.history = history
    this.#acks = acks
    const client = world.client(history.name)
    this.#writing = world.spawn(client.process, () => this.#write(client, isMoving))
  }

  stop(): Promise<void> {
    this.#isOver = true
    return this.#writing
  }

  check(values: Iterable<string>): void {
    if (this.#accepted.length === 0) throw new Violation(`no record was accepted in ${this.history.name}`)
    const kept = new Set(values)
    const lost = this.#accepted.find(({ value }) => !kept.has(value))
    if (lost === undefined) return
    const text = `node ${lost.brokerId} has accepted ${lost.value} with acks=${this.#acks}, but it is missing`
    throw new Violation(`no planned move drops a record: ${text}`)
  }

  async #write(client: ClusterClient, isMoving: () => boolean): Promise<void> {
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
      await client.pause(isMoving() ? INTERVAL_MS.moving : INTERVAL_MS.calm)
    }
  }

  async #send(client: ClusterClient, brokerId: number, value: string): Promise<boolean> {
    const request = produceRequest(client, this.history, Buffer.from(value), this.#acks)
    try {
      if (this.#acks === 0) {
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
