import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { OFFSETS_TOPIC } from '../controller/internal-topics.js'
import { fencedErrorFor } from '../coordinator/coordinator-error.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.js'
import { handler } from '../request/handler.js'

export interface AddOffsetsToTxnServices {
  readonly groups: Pick<GroupCoordinator, 'partitionOf'>
  readonly transactions: Pick<TransactionCoordinator, 'addPartitions'>
}

/**
 * AddOffsetsToTxn 0-4.
 * Behaviour: adds the group's partition of `__consumer_offsets` to the transaction. Clients with transaction version 2
 *            send only TxnOffsetCommit.
 * Needs:     WRITE on the transactional id, READ on the group.
 * Versions:  1 throttling, 2 PRODUCER_FENCED (KIP-588), 3 flexible, 4 TRANSACTION_ABORTABLE (KIP-890).
 */
export const addOffsetsToTxn = handler(
  AddOffsetsToTxn,
  async ({ groups, transactions }: AddOffsetsToTxnServices, request, { apiVersion }, permissions) => {
    permissions.require('WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
    permissions.require('READ', 'GROUP', request.groupId)
    const { transactionalId, producerId, producerEpoch, groupId } = request
    const topics = [{ name: OFFSETS_TOPIC, partitions: [groups.partitionOf(groupId)] }]
    const added = { transactionalId, producerId, producerEpoch, topics, transactionVersion: 0 }
    return { errorCode: fencedErrorFor(await transactions.addPartitions(added), apiVersion >= 2) }
  },
)
