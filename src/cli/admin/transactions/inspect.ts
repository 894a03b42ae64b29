/** The subcommands of `ottla transactions` that only read. */

import { abortCommandOf, findHanging } from '../../../kafka-client/admin/hanging-transactions.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { OPEN_STATES } from '../../../kafka-client/admin/transaction-states.js'
import { type FoundTransaction, findTransaction, listTransactions } from '../../../kafka-client/admin/transactions.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, missing, Status } from '../../../kafka-client/failure.js'
import { choosePartitions } from '../../../kafka-client/partitions.js'
import type { AdminSession } from '../session.js'
import { counted, durationText } from '../table.js'
import { hangingLines, hangingRow, transactionLines, withAge } from './tables.js'

const HANGING_STATUS = 4

interface ListOptions {
  readonly state?: readonly (readonly string[])[]
  readonly longerThan?: number
}

export async function list(session: AdminSession, { state, longerThan }: ListOptions): Promise<void> {
  const survey = new Survey(session.client, session.client.timeoutMs)
  const states = state?.flat() ?? (longerThan === undefined ? [] : OPEN_STATES)
  // Filter by duration on the client. The ListTransactions duration filter also returns transactional ids that have no
  // open transaction, and old brokers do not support it.
  const rows = (await listTransactions(survey, { states }))
    .map(withAge)
    .filter(({ openMs }) => longerThan === undefined || (openMs !== null && openMs >= longerThan))
  await session.showTable(rows, {
    ID: 'transactionalId',
    STATE: 'state',
    OPEN: row => (row.openMs === null ? null : durationText(row.openMs)),
    PARTITIONS: row => row.partitions.length,
    PRODUCER: 'producerId',
    COORDINATOR: 'coordinator',
  })
  if (survey.gaps.length > 0) throw new Failure(`the list is incomplete. ${survey.gaps.join(' ')}`)
}

export async function describe(session: AdminSession, _options: unknown, ids: readonly string[]): Promise<void> {
  const rows = []
  for (const id of ids) rows.push(withAge(await getTransaction(session.client, id)))
  await session.show(rows, rows.flatMap(transactionLines))
}

/** Describes the transaction of a transactional id. Rejects if the cluster does not know the id. */
export async function getTransaction(client: Client, id: string): Promise<FoundTransaction> {
  if (id === '') throw new Failure('a transactional id must not be empty', Status.USAGE)
  const transaction = await findTransaction(client, id)
  if (transaction !== null) return transaction
  const known = (await listTransactions(new Survey(client), {})).map(({ transactionalId }) => transactionalId)
  throw missing('transactional id', id, known)
}

export async function hanging(
  session: AdminSession,
  options: { readonly partition?: readonly number[] },
  names: readonly string[],
): Promise<void> {
  const { client, terminal } = session
  const all = await choosePartitions(client, names, options.partition)
  const led = all.filter(({ leader }) => leader !== null)
  terminal.progress(`Examining ${counted(led.length, 'partition')}`)
  const rows = (await findHanging(client, led)).map(hangingRow)
  await session.show(
    rows,
    rows.length > 0 ? hangingLines(rows) : [`No transaction hangs in ${counted(led.length, 'partition')}.`],
  )
  const gap =
    led.length === all.length
      ? null
      : `cannot examine ${counted(all.length - led.length, 'partition')} without a leader`
  if (rows.length > 0) {
    if (gap !== null) terminal.note(`Warning: ${gap}.`)
    const found = `found ${counted(rows.length, 'hanging transaction')}`
    throw new Failure(`${found}. To abort the first, run: ${abortCommandOf(rows[0]!)}`, HANGING_STATUS)
  }
  if (gap !== null) throw new Failure(gap)
}
