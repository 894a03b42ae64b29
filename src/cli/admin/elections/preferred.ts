import { errorName } from '#protocol/errors.js'
import { lacksPreferredLeader, runElection } from '../../../kafka-client/admin/elections.js'
import { checked } from '../../../kafka-client/failure.js'
import { choosePartitions, nameOf } from '../../../kafka-client/partitions.js'
import type { AdminSession } from '../session.js'
import { counted, table } from '../table.js'
import type { ElectionOptions } from './commands.js'

interface Row {
  readonly topic: string
  readonly partition: number
  readonly previous: number | null
  readonly leader: number | null
  readonly error: string | null
}

/** Elects the preferred leaders. No records can be lost, so the command does not ask for confirmation. */
export async function electPreferredLeaders(session: AdminSession, options: ElectionOptions, names: readonly string[]) {
  const { client } = session
  const moved = (await choosePartitions(client, names, options.partition)).filter(lacksPreferredLeader)
  if (moved.length === 0) return session.show([], ['All partitions have their preferred leader.'])
  const rowsWith = (errorOf: (partition: (typeof moved)[number]) => string | null): Row[] =>
    moved.map(one => {
      const { topic, partition, leader, replicas } = one
      const error = errorOf(one)
      return { topic, partition, previous: leader, leader: error === null ? replicas[0]! : leader, error }
    })
  if (options.dryRun) {
    const rows = rowsWith(({ replicas, isr }) => (isr.includes(replicas[0]!) ? null : 'PREFERRED_LEADER_NOT_AVAILABLE'))
    const count = rows.filter(({ error }) => error === null).length
    await session.confirm(`elect ${counted(count, 'leader')}`, rows, linesOf(rows))
    return
  }
  const failures = await runElection(client, 'preferred', moved)
  const rows = rowsWith(one => (failures.has(nameOf(one)) ? errorName(failures.get(nameOf(one))!.errorCode) : null))
  await session.show(rows, linesOf(rows))
  for (const [name, failure] of failures) checked(failure, name)
}

function linesOf(rows: readonly Row[]): string[] {
  return table(rows, { TOPIC: 'topic', PARTITION: 'partition', PREVIOUS: 'previous', LEADER: 'leader', ERROR: 'error' })
}
