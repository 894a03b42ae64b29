import { messageCodec, requestCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import { decodeResponse, FRAME_SIZE_BYTES, requestHeaderVersion } from '#protocol/frame.js'
import { RequestHeader } from '#protocol/header.js'
import { Fetch, type FetchRequest, type FetchResponse } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { Vote, type VoteRequest } from '#protocol/messages/vote.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Fields, ResponseOf } from '#protocol/schema.js'
import type { SimConnection } from '../connection.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { Violation } from './history.js'
import { METADATA_PARTITION } from './metadata.js'

const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'

/** What one end of a connection has sent. */
interface Sent {
  /** The start of an incomplete frame. */
  rest: Buffer | null
  /** The checks of the responses that this end waits for, by correlation id. */
  readonly asked: Map<number, (node: SimNode, frame: Buffer) => void>
}

/**
 * Reads what nodes send, and compares it with their files at that moment. A node may be killed at any time, so it must
 * have written what it acknowledges, what it counts in a high watermark, what it reports as a follower, and its vote.
 * With syncing, these records must also survive a power failure; losses.ts checks that.
 */
export class PromiseChecker {
  readonly #world: World
  readonly #sent = new WeakMap<SimConnection, Sent>()

  constructor(world: World) {
    this.#world = world
  }

  #sentBy(connection: SimConnection): Sent {
    return this.#sent.getOrInsertComputed(connection, () => ({ rest: null, asked: new Map() }))
  }

  /** The bytes leave a process. */
  sending(connection: SimConnection, bytes: Buffer): void {
    const sent = this.#sentBy(connection)
    const node = this.#world.nodes.find(each => each.process === connection.process)
    let rest = sent.rest === null ? bytes : Buffer.concat([sent.rest, bytes])
    try {
      while (rest.length >= FRAME_SIZE_BYTES && rest.length >= FRAME_SIZE_BYTES + rest.readInt32BE(0)) {
        const frame = rest.subarray(FRAME_SIZE_BYTES, FRAME_SIZE_BYTES + rest.readInt32BE(0))
        rest = rest.subarray(FRAME_SIZE_BYTES + frame.length)
        if (!connection.isAccepted) this.#request(node, sent, frame)
        else if (node !== undefined) this.#response(node, this.#sentBy(connection.peer), frame)
      }
    } catch (error) {
      // The node must not catch it.
      this.#world.fail(error as Error)
    }
    sent.rest = rest.length === 0 ? null : rest
  }

  #response(node: SimNode, { asked }: Sent, frame: Buffer): void {
    const correlationId = frame.readInt32BE(0)
    asked.get(correlationId)?.(node, frame)
    asked.delete(correlationId)
  }

  #request(sender: SimNode | undefined, { asked }: Sent, frame: Buffer): void {
    const key = frame.readInt16BE(0)
    const version = frame.readInt16BE(2)
    const correlationId = frame.readInt32BE(4)
    if (key === Produce.key) {
      const { acks } = bodyOf(Produce, version, frame)
      asked.set(correlationId, (node, bytes) =>
        this.#produced(node, acks, decodeResponse(Produce, version, bytes).response),
      )
    } else if (key === Fetch.key) {
      if (sender !== undefined) this.#fetching(sender, bodyOf(Fetch, version, frame))
      asked.set(correlationId, (node, bytes) => this.#fetched(node, decodeResponse(Fetch, version, bytes).response))
    } else if (key === Vote.key && sender !== undefined) {
      const candidate = (bodyOf(Vote, version, frame) as VoteRequest).topics[0]?.partitions[0]
      // A request without a partition only asks for the cluster id.
      if (candidate === undefined || candidate.preVote) return
      this.#expectVote(sender, candidate.replicaEpoch, candidate.replicaId)
      asked.set(correlationId, (node, bytes) => {
        const isGranted = decodeResponse(Vote, version, bytes).response.topics[0]?.partitions[0]?.voteGranted
        if (isGranted) this.#expectVote(node, candidate.replicaEpoch, candidate.replicaId)
      })
    }
  }

  #expectVote({ id }: SimNode, epoch: number, candidateId: number): void {
    if (this.#world.truth.voteOf(id, epoch) === candidateId) return
    const text = `node ${id} votes for ${candidateId} in epoch ${epoch}, which is not in its quorum-state`
    throw new Violation(`only written data counts: ${text}`)
  }

  #produced(node: SimNode, acks: number, { responses }: ResponseOf<typeof Produce>): void {
    for (const { name, topicId, partitionResponses } of responses) {
      for (const { index, errorCode, baseOffset } of partitionResponses) {
        if (errorCode !== ErrorCode.NONE) continue
        const partition = this.#nameOf(name, topicId, index)
        this.#expectWritten(node, 'acknowledges', partition, baseOffset + 1)
        if (partition !== null) this.#world.logs.acknowledged(node.id, partition, baseOffset)
        if (acks === 1 && name) this.#world.pauses.acknowledging(node, name, index, baseOffset)
      }
    }
  }

  #fetching(node: SimNode, { topics, replicaId, replicaState }: FetchRequest): void {
    // A voter with a stalled disk fetches without its id, and the leader does not count that.
    if (Math.max(replicaId ?? -1, replicaState?.replicaId ?? -1) < 0) return
    for (const { topic, topicId, partitions } of topics) {
      for (const { partition, fetchOffset, lastFetchedEpoch } of partitions) {
        const name = this.#nameOf(topic, topicId, partition)
        // A node that is only a broker never votes, so its copy of the metadata counts for nothing.
        if (name === METADATA_PARTITION && !node.config.node.roles.controller) continue
        this.#expectWritten(node, 'as a follower reports', name, fetchOffset, lastFetchedEpoch)
        if (name !== null) this.#world.logs.promised(node.id, name, fetchOffset)
      }
    }
  }

  #fetched(node: SimNode, { responses }: FetchResponse): void {
    const { truth, logs, damage } = this.#world
    for (const { topic, topicId, partitions } of responses) {
      for (const { partitionIndex, errorCode, highWatermark, records } of partitions) {
        const name = this.#nameOf(topic, topicId, partitionIndex)
        if (errorCode !== ErrorCode.NONE || name === null) continue
        if (records !== null) {
          const bytes = Buffer.from(records.buffer, records.byteOffset, records.length)
          // Check only the intact batches of a damaged replica: a node serves damaged bytes until it detects the
          // damage.
          logs.served(node.id, name, damage.isScarred(node.id, name) ? logs.scars.intactPart(name, bytes) : bytes)
        }
        // A follower passes on what its leader has committed, and a majority of the voters may lack their leader.
        const { leader } = truth.image.topics.partition(name.slice(0, name.lastIndexOf('-')), partitionIndex) ?? {}
        if (leader !== node.id) continue
        this.#expectWritten(node, 'has a high watermark of', name, highWatermark)
        logs.promised(node.id, name, highWatermark)
      }
    }
  }

  /** Returns null for a topic that was deleted. */
  #nameOf(topic: string | undefined, topicId: string | undefined, partition: number): string | null {
    if (topicId === METADATA_TOPIC_ID) return METADATA_PARTITION
    const name = topic || this.#world.truth.image.topics.byId(topicId ?? '')?.name
    return name === undefined ? null : `${name}-${partition}`
  }

  #expectWritten({ id }: SimNode, does: string, partition: string | null, end: number, epoch = -1): void {
    if (partition === null) return
    const written = this.#world.logs.reachedEnd(id, partition, epoch)
    if (end <= written) return
    // After a power failure, the checker learns a log from its files. It cannot read past a scar that the failure has
    // torn.
    if (this.#world.logs.rescansOf(id) > 0 && this.#world.damage.hasDamagedBatch(id, partition)) return
    const text = `node ${id} ${does} ${end} records of ${partition}, but has written only ${written}`
    throw new Violation(`only written data counts: ${text}`)
  }
}

function bodyOf<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, frame: Buffer): DecodedFields<Q> {
  const reader = new Reader(frame)
  messageCodec(RequestHeader, requestHeaderVersion(api as unknown as Api, version)).read(reader)
  return requestCodec(api, version).read(reader)
}
