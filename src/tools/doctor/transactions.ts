import { abortCommandOf, findHanging } from '../../kafka-client/admin/hanging-transactions.js'
import type { Client } from '../../kafka-client/client.js'
import { choosePartitions, nameOf } from '../../kafka-client/partitions.js'
import { type Finding, firstFew, listed } from './finding.js'

/** Examines the partitions that have a leader. The check of the partitions reports the others. */
export async function transactionFindings(client: Client): Promise<Finding[]> {
  const led = (await choosePartitions(client, [])).filter(({ leader }) => leader !== null)
  const hanging = await findHanging(client, led)
  if (hanging.length === 0) return []
  const places = listed(hanging.map(one => `${nameOf(one)} at offset ${one.startOffset}`))
  return [
    {
      id: 'hanging-transaction',
      severity: 'error',
      problem: `Consumers with read_committed stop at transactions that no coordinator will end: ${places}.`,
      fix: 'Abort them. Each command shows what it will do:',
      commands: firstFew(hanging).map(abortCommandOf),
    },
  ]
}
