import assert from 'node:assert/strict'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import { clientOf } from '../../../../support/clients/kafka-client.js'
import { eventually } from '../../../../support/wait.js'
import { commandsFor, numbered } from '../run.js'

export interface Brokers {
  /** A node that stays up, and has the groups. */
  readonly bootstrapServers: string
  /** Three other brokers, without which the quorum works. */
  readonly ids: readonly [number, number, number]
  stop(id: number): Promise<unknown>
  start(id: number): Promise<unknown>
}

/** Three replicas with 10, 20 and 30 records, of which the longest stays away. */
export async function checkUncleanElection(brokers: Brokers): Promise<void> {
  const { ok, fails, json } = commandsFor(brokers)
  const [short, longer, full] = brokers.ids
  const reaches = (expected: object) =>
    eventually(async () => {
      const [partition] = (await json('topics describe frail'))[0].partitions
      assert.deepEqual({ ...partition, isr: partition.isr.sort() }, { ...partition, ...expected })
    }, 90_000)
  await ok('topics create frail -p 1 -r 1 -c min.insync.replicas=1')
  const client = await clientOf(brokers.bootstrapServers)
  await reassign(client, [{ topic: 'frail', partition: 0, replicas: brokers.ids }]).finally(() => client.close())
  for (const [at, id] of brokers.ids.entries()) {
    await reaches({ replicas: brokers.ids, isr: brokers.ids.slice(at) })
    await ok('produce frail', { input: numbered(10) })
    if (id === full) await ok('consume frail --group ahead --count 27')
    await brokers.stop(id)
  }
  await reaches({ leader: null })
  const { stdout } = await fails('cluster elect-leaders frail --unclean --yes', 1, /no replica runs for 1 partition/)
  assert.match(stdout, new RegExp(`Nothing is lost if node ${full} returns`))
  assert.match(stdout, new RegExp(`gone for good, start node ${full} with an empty disk`))
  await Promise.all([brokers.start(short), brokers.start(longer)])
  await eventually(async () => {
    const statement = await ok('cluster elect-leaders frail --unclean -p 0 --dry-run')
    assert.deepEqual(statement.replace(/20\S+Z/, 'TIME').split('\n'), [
      `frail-0: node ${longer} would lead. Its log ends at 20. Its newest record is from TIME.`,
      `  The log of node ${short} ends at 10.`,
      '  All records from offset 20 on are lost: at least 7.',
      '  Group ahead has committed offset 27, so it has read lost records.',
      `  Nothing is lost if node ${full} returns with its disk.`,
      'Dry run: would elect 1 leader out of sync, which loses records for good.',
      '',
    ])
  }, 90_000)
  await fails('cluster elect-leaders frail --unclean', 2, /add --yes/)
  await reaches({ leader: null })
  const result = await ok('cluster elect-leaders frail --unclean --yes')
  assert.match(result, new RegExp(`at least 7.*\nNode ${longer} leads frail-0`, 's'))
  await reaches({ leader: longer, replicas: brokers.ids, isr: [short, longer], end: 20 })
  await ok(`${/run: ottla (.*)/.exec(result)![1]} --yes`)
  assert.equal((await json('groups describe ahead'))[0].partitions[0].offset, 20)
  assert.equal(await ok('cluster elect-leaders frail --unclean'), 'All partitions have a leader.\n')
  assert.match(await ok('cluster elect-leaders frail --dry-run'), /Dry run: would elect 1 leader\.\n$/)
  await reaches({ leader: longer })
}
