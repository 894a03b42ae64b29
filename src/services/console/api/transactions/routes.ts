/** Lists open and hanging transactions, with the code behind `ottla transactions`. */
import { ErrorCode } from '#protocol/errors.js'
import { abortCommandOf, findHanging } from '../../../../kafka-client/admin/hanging-transactions.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import { OPEN_STATES } from '../../../../kafka-client/admin/transaction-states.js'
import { listTransactions } from '../../../../kafka-client/admin/transactions.js'
import { hasCode } from '../../../../kafka-client/failure.js'
import { choosePartitions } from '../../../../kafka-client/partitions.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import { counted } from '../../../../runtime/text.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { sharedByPages } from '../shared-reading.js'
import type { HangingTransactions, OpenTransactions } from './types.js'

const DENIALS = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
]
const NEEDED_PERMISSIONS =
  'The check needs Read on every topic that you can see, and Describe on the cluster, on __transaction_state and on all ' +
  'transactional ids.'

export const transactionRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/transactions', sharedByPages(listOpen)),
  route('GET', '/api/transactions/hanging', sharedByPages(listHanging)),
]

async function listOpen({ client }: ConsoleContext): Promise<OpenTransactions> {
  const survey = new Survey(client)
  const found = await listTransactions(survey, { states: OPEN_STATES })
  const transactions = found.flatMap(({ startedAt, producerEpoch: _, ...rest }) => {
    // The transaction has ended between the request that listed it and the request that described it.
    if (startedAt === null) return []
    return { ...rest, openMs: Math.max(wallTime() - startedAt, 0) }
  })
  return { transactions, gaps: survey.gaps }
}

async function listHanging({ client }: ConsoleContext): Promise<HangingTransactions> {
  const survey = new Survey(client, client.timeoutMs)
  const all = await choosePartitions(client, [])
  const led = all.filter(({ leader }) => leader !== null)
  if (led.length < all.length) {
    survey.addGap(`The check skips ${counted(all.length - led.length, 'partition')} without a leader.`)
  }

  const unavailable = 'A partition leader or a transaction coordinator is not available.'
  const hanging = await survey.wait(findHanging(client, led), unavailable).catch(error => {
    if (!hasCode(error, ...DENIALS)) throw error
    survey.addGap(NEEDED_PERMISSIONS)
    return null
  })

  const transactions = hanging?.map(one => {
    const { topic, partition, startOffset, producerId, producerEpoch, lastTimestamp, known } = one
    const producer = { producerId, producerEpoch, transactionalId: known?.transactionalId ?? null }
    return { topic, partition, startOffset, ...producer, lastTimestamp, abortCommand: abortCommandOf(one) }
  })
  return { transactions: transactions ?? null, partitionCount: led.length, gaps: survey.gaps }
}
