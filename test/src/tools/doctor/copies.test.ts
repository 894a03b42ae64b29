import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import type { MirrorMark } from '#src/kafka-client/admin/mirror-marks.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { claimCopies, newCopyWriter, releaseCopies } from '#src/kafka-client/copies/copy-topics.js'
import { stageStandby } from '../../../support/standby.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { diagnose, expectFindings } from '../../cli/doctor/setups.js'

const HOUR_MS = 3_600_000
/** A mark of this time stays current, however slowly the test runs. */
const later = () => Date.now() + HOUR_MS

test('each trouble of a mirror is a finding, and so are an unfinished promotion and restore', async context => {
  const { bootstrapServers: address } = await startBrokerFor(context)
  using standby = await stageStandby(address)
  const expectAfter = async (mark: Partial<MirrorMark>, ...ids: string[]) => {
    await standby.report(later(), mark)
    return expectFindings(await diagnose(address), ...ids)?.problem
  }
  // The mark is missing, as it is after offsets.retention.minutes.
  expectFindings(await diagnose(address), 'warning mirror-silent')
  const currentMs = Date.now() - 3 * HOUR_MS
  await expectAfter({ currentMs, isFirstCopy: true })
  assert.match(
    await expectAfter({ currentMs, lagRecords: 5 }, 'warning mirror-behind'),
    /3 hours and at least 5 records/,
  )
  assert.match(
    await expectAfter({ currentMs, reportedMs: currentMs }, 'warning mirror-silent'),
    /3 hours behind east:9092/,
  )
  assert.match(await expectAfter({ currentMs }, 'warning mirror-behind'), /is 3 hours behind/)
  assert.match(
    await expectAfter({ currentMs, isSourceUnreachable: true }, 'warning mirror-behind'),
    /cannot reach its source east:9092, and is 3 hours behind. At the last contact, it was 0 records behind/,
  )
  const problem = { problems: 1, firstProblem: 'It has diverged.' }
  assert.match(await expectAfter(problem, 'warning mirror-problems'), /1 problem. It has diverged.$/)
  assert.match(
    await expectAfter({ ...problem, stoppedPartitions: 2 }, 'warning mirror-partitions-stopped'),
    /2 partitions/,
  )

  await claimCopies(standby.client, ['__ottla_mirror.east'], newCopyWriter('promotion', 'east', standby.writer))
  await standby.beginRestore('half')
  await expectAfter({ reportedMs: currentMs }, 'error unfinished-promotion', 'warning unfinished-restore')
})

test('a mirrored transaction does not hang, unless its topic is released without a promotion', async context => {
  const kafka = await startBrokerFor(context)
  const { ok, fails } = commandsFor(kafka)
  using standby = await stageStandby(kafka.bootstrapServers)
  const { client, writer, topicId } = standby
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const records = buildBatch({ ...producer, records: [{ timestamp: Date.now(), key: null, value: null }] })
  await new CopyAppender(client, writer, context.signal).append([
    { topic: 'mirrored', topicId, partition: 0, afterOffset: 0, records },
  ])
  await standby.report(later())
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report)
  assert.deepEqual(
    report.checks.find(({ name }) => name === 'copies'),
    { name: 'copies', status: 'ok', detail: 'mirror east (1 topic, following)' },
  )
  await ok('transactions hanging')
  await fails('transactions abort --topic mirrored --partition 0 --start-offset 0 --yes', 1, /is copying it/)

  await releaseCopies(client, ['mirrored'])
  expectFindings(await diagnose(kafka.bootstrapServers), 'error hanging-transaction')
})

for (const resource of ['--group ottla-mirror.east', '--topic __ottla_mirror.east']) {
  test(`a mirror does not seem dead to a user without the permission for ${resource}`, async context => {
    const options = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    }
    const kafka = await startBrokerFor(context, { options })
    using standby = await stageStandby(kafka.bootstrapServers)
    await standby.report(later())
    await commandsFor(kafka).ok(`acls create --principal alice --operation read ${resource}`)
    // A user who may describe the cluster gets all groups listed.
    await commandsFor(kafka).ok('acls create --principal alice --operation describe --cluster --force')
    const report = await until(
      () => diagnose(kafka.bootstrapServers),
      ({ checks }) => /^needs the permission Describe/.test(checks.find(({ name }) => name === 'copies')!.detail),
    )
    expectFindings(report)
    assert.equal(report.checks.find(({ name }) => name === 'copies')!.status, 'skipped')
  })
}
