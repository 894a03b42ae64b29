import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { markAt } from '../../../support/tiered-topic.js'
import { diagnose, expectFindings } from '../../cli/doctor/setups.js'
import { commit } from '../../services/metrics/requests.js'

const HOUR_MS = 3_600_000

test('a missing backup is a note, and an old one a warning', async context => {
  const { bootstrapServers: address } = await startBrokerFor(context, { topics: ['orders', 'dropped'] })
  const ago = (hours: number) => Date.now() - hours * HOUR_MS
  const expectHealthy = async (detail: RegExp) => {
    const report = await diagnose(address)
    expectFindings(report)
    assert.match(report.checks.find(({ name }) => name === 'backups')!.detail, detail)
  }
  await commit(address, 'ottla-backup.foreign', 'orders', [0], 'no mark')
  await expectHealthy(/^none is recorded/)

  await commit(address, 'ottla-backup.nightly', 'dropped', [0], markAt(ago(27)))
  const { problem } = expectFindings(await diagnose(address), 'warning backup-old')
  assert.equal(problem, 'The backup nightly to s3://saved/kafka was last completed 27 hours ago.')
  await commit(address, 'ottla-backup.nightly', 'orders', [0], markAt(ago(25), { problems: 1 }))
  await expectHealthy(/^nightly 25 hours ago with 1 problem$/)

  await commit(address, 'ottla-backup.following', 'orders', [0], markAt(ago(2), { intervalMs: 60_000 }))
  assert.match(expectFindings(await diagnose(address), 'warning backup-old').problem, /following/)
})
