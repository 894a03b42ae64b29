import { ErrorCode } from '#protocol/errors.js'
import type { RawRequest } from '../../request/raw-handler.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { DelayedProduce, type DelayedProduceParts } from './delayed-produce.js'
import { DIRECTORY_TIMEOUT_MS_MIN } from './directory-wait.js'
import type { GatheredAppends } from './gathered-appends.js'
import type { PendingProduce } from './pending-produce.js'
import { ACKS_ALL, type ProduceRequestReader } from './produce-request.js'
import { responseBytesMax, writeResponse } from './produce-response.js'

export interface ResponderParts extends DelayedProduceParts {
  readonly clock: Clock
  readonly appends: GatheredAppends
}

/** Writes the response to a Produce request, and registers it with everything that may still delay or correct it. */
export class ProduceResponder {
  readonly #options: ResponderParts
  readonly #request: ProduceRequestReader
  readonly #pending: PendingProduce

  constructor(options: ResponderParts, request: ProduceRequestReader, pending: PendingProduce) {
    this.#options = options
    this.#request = request
    this.#pending = pending
  }

  /** With acks=0 there is no response. After an error the connection is closed, so that the producer notices it. */
  respondNothing(raw: RawRequest): void {
    const pending = this.#pending
    if (pending.hasErrors) {
      const code = pending.results.errorCode.find((each, i) => i < pending.results.count && each !== ErrorCode.NONE)
      raw.channel.refuse(`records sent with acks=0 were rejected with error ${code}`)
    }
    this.#note(raw, null)
  }

  /** Registers the results whose records are not written yet, so that a failed write can correct the response. */
  #note(raw: RawRequest, target: Buffer | null): void {
    const pending = this.#pending
    const { appends } = this.#options
    const { results } = pending
    for (let i = 0; i < results.count; i++) {
      const partition = pending.partitions[i]!
      if (partition === null || pending.ends[i]! <= partition.log.logEndOffset) continue
      const errorAt = target === null ? 0 : results.errorAt[i]!
      appends.note(partition, pending.ends[i]!, target, errorAt, raw.apiVersion, raw.channel)
    }
  }

  respond(raw: RawRequest): void {
    const pending = this.#pending
    const { responses } = raw.channel
    responses.reserve(responseBytesMax(this.#request, pending.results))
    const target = responses.buffer
    const { apiVersion, correlationId, buffer } = raw
    const end = writeResponse(target, responses.at, apiVersion, correlationId, buffer, this.#request, pending.results)
    responses.commit(end)
    this.#note(raw, target)
    const { acknowledgements } = this.#options
    const { count, errorAt } = pending.results
    for (let i = 0; i < count; i++) {
      const partition = pending.partitions[i]!
      if (partition === null || !partition.dependsOnLeadership(pending.ends[i]!)) continue
      acknowledgements.add(partition, pending.ends[i]!, raw.channel, target, errorAt[i]!, this.#request.timeoutMs)
    }
  }

  respondLater(raw: RawRequest, response = raw.channel.responses.defer('free', 0)): void {
    const pending = this.#pending
    const { clock } = this.#options
    const request = this.#request
    const { results } = pending
    const { apiVersion, correlationId, buffer } = raw
    const target = Buffer.allocUnsafe(responseBytesMax(request, results))
    const end = writeResponse(target, 0, apiVersion, correlationId, buffer, request, results)
    const deadline = pending.timeoutAt ?? clock.now() + Math.max(this.#timeoutMsMin(), request.timeoutMs)
    const frame = target.subarray(0, end)
    const delayed = new DelayedProduce(this.#options, raw.channel, response, frame, deadline, request.timeoutMs)
    for (let i = 0; i < results.count; i++) {
      const partition = pending.partitions[i]!
      if (partition !== null) delayed.add(partition, pending.ends[i]!, results.errorAt[i]!, request.acks === ACKS_ALL)
    }
    this.#note(raw, target)
    delayed.start()
  }

  /** The lower bound for the request's timeout. It is 0 unless the response waits only for queued disk writes. */
  #timeoutMsMin(): Millis {
    if (this.#request.timeoutMs >= DIRECTORY_TIMEOUT_MS_MIN) return 0
    const needsAll = this.#request.acks === ACKS_ALL
    const waitsForQueue = (partition: Partition | null): boolean =>
      partition === null || (partition.log.io.mode !== 'inline' && (!needsAll || partition.isr.length === 1))
    const { partitions, results } = this.#pending
    return partitions.slice(0, results.count).every(waitsForQueue) ? DIRECTORY_TIMEOUT_MS_MIN : 0
  }
}
