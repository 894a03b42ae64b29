import { Produce } from '#protocol/messages/produce.js'
import type { ProduceHandler } from '../replication/produce/produce-handler.js'
import { rawHandler } from '../request/raw-handler.js'

/**
 * Produce 3-13.
 * Behaviour: appends one v2 batch to each partition. acks=0 has no response; an error closes the connection. acks=1
 *            responds when the leader has appended the batch, acks=-1 when all in-sync replicas have it and there are
 *            at least `min.insync.replicas` of them. The response to a duplicate batch has the base offset of the
 *            original.
 * Needs:     WRITE on the topic, and on the transactional id for transactional batches.
 * Versions:  3 v2 batches, 5 log start offset, 7 zstd, 8 errors of single records, 9 flexible, 10 the current leader,
 *            12 implicit transactions, 13 topic ids.
 */
export const produce = rawHandler<{ readonly replicas: { readonly produceHandler: ProduceHandler } }>(
  Produce,
  'free',
  ({ replicas }, request) => replicas.produceHandler.handle(request),
)
