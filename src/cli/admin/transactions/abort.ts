import {
  type JudgedTransaction,
  judge,
  mayBeCommitted,
  mayContinue,
  openTransactions,
  withoutCopied,
  writeAbortMarker,
} from '../../../kafka-client/admin/hanging-transactions.js'
import { fenceProducer, subjectOf } from '../../../kafka-client/admin/transactions.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, shellWord, usage } from '../../../kafka-client/failure.js'
import { getPartitions, nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { AdminSession } from '../session.js'
import { getTransaction } from './inspect.js'
import { hangingLines, hangingRow, transactionLines, withAge } from './tables.js'

interface Start extends TopicPartition {
  readonly startOffset: number
}

export function abort(session: AdminSession, options: Partial<Start> & { readonly fence?: boolean }, id?: string) {
  const { topic, partition, startOffset, fence = false } = options
  if (id !== undefined && (topic ?? partition ?? startOffset) === undefined) return abortById(session, id, fence)
  if (id !== undefined || fence || topic === undefined || partition === undefined || startOffset === undefined) {
    throw usage('name either a transactional id, or a hanging transaction with --topic, --partition and --start-offset')
  }
  return abortHanging(session, { topic, partition, startOffset })
}

async function abortById(session: AdminSession, id: string, fencesIdle: boolean): Promise<void> {
  const { client } = session
  const shown = withAge(await getTransaction(client, id))
  const subject = subjectOf(id)
  const done = (isFenced: boolean, line: string) => session.show({ ...shown, fenced: isFenced }, [line])
  if (shown.state === 'PrepareCommit')
    throw new Failure(`${subject}: its transaction is committed, and is about to end`)
  if (shown.state.startsWith('Prepare')) return done(false, `The transaction of ${id} is being aborted already.`)
  if (shown.state !== 'Ongoing' && !fencesIdle) return done(false, `${id} has no open transaction.`)
  const action = `${shown.state === 'Ongoing' ? 'abort this transaction and ' : ''}fence the producer of ${id}`
  if (!(await session.confirm(action, { ...shown, fenced: false }, transactionLines(shown)))) return
  const now = await getTransaction(client, id)
  if (!fencesIdle && (now.state !== 'Ongoing' || now.startedAt !== shown.startedAt)) {
    throw new Failure(`nothing was changed: that transaction has ended meanwhile, and ${id} is now ${now.state}`)
  }
  if ((await fenceProducer(client, now)) === 'CompleteCommit') {
    throw new Failure(`${subject}: its producer has committed the transaction first`)
  }
  await done(true, `Fenced the producer of ${id}. What it had not committed is aborted.`)
}

async function abortHanging(session: AdminSession, start: Start): Promise<void> {
  const { client } = session
  await getPartitions(client, [start.topic], [start.partition])
  const place = `offset ${start.startOffset} of ${nameOf(start)}`
  const shown = await abortable(client, start)
  if (shown === null) {
    const others = (await openTransactions(client, [start])).map(({ startOffset }) => startOffset)
    const hint = others.length === 0 ? '' : ` Others start at: ${others.join(', ')}.`
    return session.show({ ...start, aborted: false }, [`No open transaction starts at ${place}.${hint}`])
  }
  const row = hangingRow(shown)
  const fences = mayContinue(shown)
  const warning = `The producer of ${row.transactionalId} could still write here, so it is fenced first. That aborts its open transaction.`
  const lines = [...hangingLines([row]), ...(fences ? [warning] : [])]
  const action = `abort the hanging transaction at ${place}`
  if (!(await session.confirm(action, { ...row, fenced: fences, aborted: false }, lines))) return
  // Recheck the transaction before each attempt: its producer may have resumed while the user was confirming.
  let isSent = false
  await client.retrying(async () => {
    let now = await abortable(client, start)
    if (now !== null && fences && mayContinue(now)) {
      await fenceProducer(client, now.known!)
      now = await abortable(client, start)
    }
    if (now === null && isSent) return
    if (now === null) throw new Failure(`the transaction at ${place} has ended meanwhile, and was not aborted`)
    if (mayContinue(now)) throw new Failure(`the producer of the transaction at ${place} is active; try again`)
    isSent = true
    await writeAbortMarker(client, now)
  })
  await session.show({ ...row, fenced: fences, aborted: true }, [`Aborted the hanging transaction at ${place}.`])
}

/** Finds the hanging transaction that begins at `start`, or null. Rejects if it is not safe to abort. */
async function abortable(client: Client, start: Start): Promise<JudgedTransaction | null> {
  const open = (await openTransactions(client, [start])).filter(one => one.startOffset === start.startOffset)
  if ((await withoutCopied(client, open)).length < open.length) {
    throw new Failure(
      'this transaction does not hang: a mirror or a restore is copying it. It ends with the marker from its source, ' +
        'or when the promotion or the restore completes',
    )
  }
  const [judged] = await judge(client, open)
  if (judged === undefined) return null
  const id = judged.known?.transactionalId
  if (!judged.isHanging) {
    const { state } = judged.known!
    const advice =
      state === 'Ongoing' ? `To abort it, run: ottla transactions abort ${shellWord(id!)}` : 'Its marker will follow'
    throw new Failure(`this transaction does not hang: the coordinator of ${id} has it as ${state}. ${advice}`)
  }
  if (mayBeCommitted(judged)) {
    throw new Failure(
      `these records may belong to the last transaction of ${id}, which is committed. The next transaction of its ` +
        'producer in this partition ends them too. If you know that they were not committed, or give them up, first ' +
        `run: ottla transactions abort ${shellWord(id!)} --fence`,
    )
  }
  return judged
}
