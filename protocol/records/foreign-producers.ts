/*
 * The producer ids of batches that were copied from another cluster. A cluster's own ids are below 2^44, so a copied
 * id is moved to a range that no cluster reaches:
 *
 *   bits 52-63: 0 | bits 44-51: the generation, 1 to 255 | bits 0-43: as in the source
 *
 * An ordinary id has generation 0. Each copying adds one, so that a topic that was copied, written to and copied again
 * keeps its producers apart.
 */
import * as batch from './batch.js'
import { buildEndTransactionMarker } from './control.js'

const PRODUCER_ID_AT = 43
const IDS_PER_GENERATION = 2 ** 44
const GENERATION_MAX = 255
const FILLER_PRODUCER_ID = IDS_PER_GENERATION - 1

/** The producer id that the batch at `at` gets in a copy; -1 if it has no producer. */
export function foreignProducerIdAt(bytes: Uint8Array, at: number): number {
  if (batch.magic(bytes, at) !== batch.CURRENT_MAGIC || !batch.hasProducerId(bytes, at)) return batch.NO_PRODUCER_ID
  // Read the halves separately, because a number would round the low bits of an id above 2^53.
  const high = batch.readInt32(bytes, at + PRODUCER_ID_AT)
  const low = batch.readInt32(bytes, at + PRODUCER_ID_AT + 4) >>> 0
  const generation = (((high >>> 12) & 0xff) % GENERATION_MAX) + 1
  return generation * IDS_PER_GENERATION + (high & 0xfff) * 2 ** 32 + low
}

/** The id that a foreign producer has in the source, provided that it is below 255 * 2^44 there. */
export function sourceProducerId(foreignId: number): number {
  return foreignId - IDS_PER_GENERATION
}

export function isForeignProducerId(id: number): boolean {
  return id >= IDS_PER_GENERATION && id < (GENERATION_MAX + 1) * IDS_PER_GENERATION
}

/** Replaces the producer id of a v2 batch with the foreign one, and updates the checksum. */
export function stampForeignProducer(bytes: Uint8Array, at: number): void {
  if (!batch.hasProducerId(bytes, at)) return
  batch.writeInt64(bytes, at + PRODUCER_ID_AT, foreignProducerIdAt(bytes, at))
  batch.stampCrc(bytes, at)
}

/**
 * Builds a batch that takes up one offset: an ABORT marker of a reserved producer. A few clients deliver markers as
 * records. But a batch without records would stop these clients, and KafkaJS too (docs/internals/copies.md).
 */
export function buildFiller(offset: number): Buffer {
  return buildEndTransactionMarker({
    type: 'ABORT',
    producerId: FILLER_PRODUCER_ID,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    timestamp: batch.NO_TIMESTAMP,
    baseOffset: offset,
  })
}

/** Whether the batch at `at` comes from `buildFiller`, however often it was copied since. */
export function isFiller(bytes: Uint8Array, at: number): boolean {
  return foreignProducerIdAt(bytes, at) % IDS_PER_GENERATION === FILLER_PRODUCER_ID && batch.isControl(bytes, at)
}
