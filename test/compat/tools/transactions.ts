import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { check } from '../../harness/checks.js'
import { describeEnd } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../mixed/mixed-cluster.js'
import { rowsOf } from '../suites/tools/tools.js'
import type { ToolCluster } from './checks.js'

const TOPIC = 'transactions'
const RECORDS = 3000
const LEVELS = ['2', '1', '0', '2'] as const
const idOf = (index: number) => `perf-${index}`

/** Transactions with every transaction.version, which the tool for features changes while the cluster runs. */
export async function transactionChecks(checks: ToolCluster): Promise<void> {
  const { cluster, tools } = checks
  const isAt = (level: string) =>
    eventually(async () => {
      const described = await tools().succeed('features', ['describe'])
      assert.match(described, new RegExp(`transaction\\.version\\s.*FinalizedVersionLevel: ${level}\\b`))
    }, SETTLE_MS)
  await check(checks, 'transactions: with every transaction.version', async () => {
    await tools().succeed('topics', ['--create', '--topic', TOPIC, '--partitions', '6', '--replication-factor', '3'])
    await cluster.untilInSync([TOPIC], 3)
    await isAt(LEVELS[0])
    for (const [index, level] of LEVELS.entries()) {
      const change = level > (LEVELS[index - 1] ?? level) ? 'upgrade' : 'downgrade'
      if (index > 0) await tools().succeed('features', [change, '--feature', `transaction.version=${level}`])
      await isAt(level)
      const size = ['--num-records', String(RECORDS), '--record-size', '100', '--throughput', '-1']
      const transactional = ['--transactional-id', idOf(index), '--transaction-duration-ms', '100']
      const output = await tools().succeed('producer-perf-test', ['--topic', TOPIC, ...size, ...transactional])
      assert.match(output, new RegExp(`^${RECORDS} records sent`, 'm'))
      await eventually(async () => {
        const listed = await tools().succeed('transactions', ['list'])
        assert.equal(rowsOf(listed, idOf(index))[0]?.[3], 'CompleteCommit', listed)
      }, SETTLE_MS)
    }
    const all = String(RECORDS * LEVELS.length)
    const reading = ['--from-beginning', '--isolation-level', 'read_committed', '--max-messages', all]
    const read = await tools().succeed('console-consumer', ['--topic', TOPIC, ...reading, '--timeout-ms', '20000'])
    assert.equal(read.trim().split('\n').length, RECORDS * LEVELS.length)
  })
}

/** Reads the files of `__transaction_state` while no node runs. */
export async function transactionLogChecks(checks: ToolCluster): Promise<void> {
  await check(checks, 'dump-log: reads the transaction log', async () => {
    for (const { name, data } of checks.cluster.brokers.filter(broker => existsSync(broker.data))) {
      const logs = readdirSync(data)
        .filter(folder => folder.startsWith('__transaction_state-'))
        .flatMap(folder => readdirSync(join(data, folder)).map(file => join(data, folder, file)))
        .filter(file => file.endsWith('.log'))
      const finished = await checks
        .tools()
        .runAsIs('dump-log', ['--transaction-log-decoder', '--files', logs.join(',')], { timeoutMs: 120_000 })
      assert.equal(finished.code, 0, describeEnd(finished))
      for (const index of LEVELS.keys()) {
        const states = finished.stdout.split('\n').filter(line => line.includes(`"transactionalId":"${idOf(index)}"`))
        // The tool prints the number of the state: 4 is CompleteCommit.
        assert.match(states.at(-1) ?? '', /"transactionStatus":4,/, `${idOf(index)} on ${name}`)
      }
    }
  })
}
