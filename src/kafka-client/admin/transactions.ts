/** Lists, describes and fences transactions through their coordinators. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { ListTransactions } from '#protocol/messages/list-transactions.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { allFinished } from '../../base/concurrency.js'
import { batches, sortedBy } from '../../base/lists.js'
import { TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import type { Client } from '../client.js'
import { checked, Failure, hasCode, refusal } from '../failure.js'
import { inOrder, type TopicPartition } from '../partitions.js'
import type { Survey } from './survey.js'
import { OPEN_STATES } from './transaction-states.js'

export interface FoundTransaction {
  readonly transactionalId: string
  readonly state: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinator: number
  readonly timeoutMs: number
  /** When the open transaction began, or null if none is open. */
  readonly startedAt: number | null
  /** The partitions of the transaction that still need a marker. */
  readonly partitions: readonly TopicPartition[]
}

export interface TransactionFilter {
  /** The states to match. An empty or missing list matches all. */
  readonly states?: readonly string[]
  readonly producerIds?: readonly number[]
}

const TRANSACTION_KEY = 1
const IDS_PER_REQUEST = 1000

/** Lists the transactions of all responding coordinators, in sorted order. */
export async function listTransactions(survey: Survey, filter: TransactionFilter): Promise<FoundTransaction[]> {
  const { client } = survey
  const { brokers, topics } = await client.metadata([TRANSACTION_TOPIC])
  if (topics[0]?.partitions.some(({ leaderId }) => leaderId < 0)) {
    survey.addGap(`Some partitions of ${TRANSACTION_TOPIC} have no leader.`)
  }
  const lists = await allFinished(
    brokers.map(async ({ nodeId }) => {
      const gap = `Broker ${nodeId} does not list its transactions.`
      const listing = client.retrying(() => transactionsOn(client, nodeId, filter))
      return (await survey.wait(listing, gap)) ?? []
    }),
  )
  // Remove duplicates: while a coordinator moves, two brokers may list the same id.
  return sortedBy(new Map(lists.flat().map(one => [one.transactionalId, one])).values(), one => one.transactionalId)
}

/** Lists one broker's transactions, without retries. Ids that the user may not describe are left out. */
export async function transactionsOn(client: Client, broker: number, filter: TransactionFilter) {
  const request = { stateFilters: filter.states ?? [], producerIdFilters: filter.producerIds ?? [] }
  const listed = checked(await client.toBroker(broker, ListTransactions, request), `broker ${broker}`)
  const ids = listed.transactionStates.map(({ transactionalId }) => transactionalId)
  const found: FoundTransaction[] = []
  for (const batch of batches(ids, IDS_PER_REQUEST)) found.push(...(await describeOn(client, broker, batch)))
  return found
}

/** Describes the transaction with this id. Returns null if the cluster does not know it. */
export async function findTransaction(client: Client, transactionalId: string): Promise<FoundTransaction | null> {
  // Check that `__transaction_state` exists first, because FindCoordinator would create it.
  const { topics } = await client.metadata([TRANSACTION_TOPIC])
  if (topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return null
  return client.retrying(async () => {
    const request = { key: transactionalId, keyType: TRANSACTION_KEY }
    const { nodeId } = checked(await client.toAny(FindCoordinator, request), subjectOf(transactionalId))
    await client.metadata([])
    return (await describeOn(client, nodeId, [transactionalId]))[0] ?? null
  })
}

/**
 * Does what a new producer with this id does at its start: the coordinator raises the epoch, and aborts the transaction
 * unless it has decided to commit. Resolves when all markers are written, with the last state that was seen.
 *
 * The request is not repeated once it may have taken effect, because it could then fence the next producer.
 */
export async function fenceProducer(client: Client, { transactionalId, coordinator, timeoutMs }: FoundTransaction) {
  const subject = subjectOf(transactionalId)
  const request = { transactionalId, transactionTimeoutMs: timeoutMs }
  const response = await client.toBroker(coordinator, InitProducerId, request)
  if (response.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) checked(response, subject)
  try {
    return await client.retrying(async () => {
      const state = (await findTransaction(client, transactionalId))?.state ?? 'Dead'
      if (state.startsWith('Prepare')) throw refusal({ errorCode: ErrorCode.CONCURRENT_TRANSACTIONS }, subject)
      return state
    })
  } catch (error) {
    if (!hasCode(error, ErrorCode.CONCURRENT_TRANSACTIONS)) throw error
    throw new Failure(
      `${subject}: its coordinator cannot write all markers yet; see \`ottla topics describe --unhealthy\``,
    )
  }
}

export function subjectOf(transactionalId: string): string {
  return `transactional id '${transactionalId}'`
}

async function describeOn(client: Client, broker: number, transactionalIds: readonly string[]) {
  const { transactionStates } = await client.toBroker(broker, DescribeTransactions, { transactionalIds })
  return transactionStates
    .filter(({ errorCode }) => errorCode !== ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
    .map(one => transactionOf(checked(one, subjectOf(one.transactionalId)), broker))
}

function transactionOf(
  described: ResponseOutputOf<typeof DescribeTransactions>['transactionStates'][number],
  coordinator: number,
): FoundTransaction {
  const { transactionalId, transactionState: state, producerId, producerEpoch, topics } = described
  return {
    transactionalId,
    state,
    producerId,
    producerEpoch,
    coordinator,
    timeoutMs: described.transactionTimeoutMs,
    startedAt: OPEN_STATES.includes(state) ? described.transactionStartTimeMs : null,
    partitions: inOrder(topics.flatMap(({ topic, partitions }) => partitions.map(partition => ({ topic, partition })))),
  }
}
