import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { encodeMessage } from '#protocol/codec.js'
import { ConsumerProtocolAssignment } from '#protocol/consumer-protocol.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { commandsFor, numbered } from './run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails, json } = commandsFor(kafka)

await ok('topics create jobs -p 2')
await ok('produce jobs -p 0', { input: numbered(10) })

test('a group with a member is described, and cannot be changed', async context => {
  await ok('consume jobs --group busy -n 4')
  const client = await clientFor(context, kafka.bootstrapServers)
  const protocols = [{ name: 'range', metadata: Buffer.from('00000000000100046a6f6273ffffffff', 'hex') }]
  const join = {
    groupId: 'busy',
    sessionTimeoutMs: 120_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'consumer',
    protocols,
  }
  const { memberId } = await client.toAny(JoinGroup, { ...join, memberId: '' })
  const { generationId } = await client.toAny(JoinGroup, { ...join, memberId })
  const body = encodeMessage(ConsumerProtocolAssignment, 0, {
    assignedPartitions: [{ topic: 'jobs', partitions: [0] }],
  })
  const assignments = [{ memberId, assignment: Buffer.concat([Buffer.alloc(2), body]) }]
  await client.toAny(SyncGroup, {
    groupId: 'busy',
    generationId,
    memberId,
    protocolType: 'consumer',
    protocolName: 'range',
    assignments,
  })
  for (const line of ['groups reset-offsets busy --to 0 -y', 'groups delete busy -y', 'consume jobs -g busy']) {
    await fails(line, 1, /has 1 member; stop its consumers first/)
  }
  await fails('groups delete-offsets busy --topic jobs -y', 1, /GROUP_SUBSCRIBED_TO_TOPIC/)
  assert.match(await ok('groups reset-offsets busy --to 0 --dry-run'), /Dry run/)
  assert.deepEqual((await ok('groups describe busy')).replace(/ +/g, ' ').split('\n'), [
    'Group busy: Stable, 1 member, lag 6',
    'TOPIC PARTITION OFFSET END LAG CLIENT',
    'jobs 0 4 10 6 ottla',
    'jobs 1 0 0 0 -',
    '',
    'MEMBER CLIENT HOST PARTITIONS',
    `${memberId} ottla 127.0.0.1 jobs-0`,
    '',
  ])
})

test('offsets are reset within the partition, and only with consent', async () => {
  const offset = async () => (await json('groups describe idle'))[0].partitions[0].offset
  const cases = {
    '--to 3': 3,
    '--shift-by 2': 5,
    '--shift-by -9': 0,
    '--to 99': 10,
    '--to 1h': 0,
    '--to 2999-01-01': 10,
    '--to -2': 8,
  }
  for (const [option, expected] of Object.entries(cases)) {
    await ok(`groups reset-offsets idle --topic jobs -p 0 ${option} -y`)
    assert.equal(await offset(), expected, option)
  }
  for (const line of ['reset-offsets idle --to 0', 'delete idle', 'delete-offsets idle --topic jobs']) {
    await fails(`groups ${line}`, 2, /add --yes/)
    await ok(`groups ${line} --dry-run`)
  }
  await fails('groups reset-offsets idel --to 0 -y', 1, /Did you mean 'idle'/)
  await fails('groups reset-offsets idle --topic= --to 0 -y', 2, /must not be empty/)
  assert.equal(await offset(), 8)
  await ok('groups delete-offsets idle --topic jobs -y')
  assert.doesNotMatch(await ok('groups list --topic jobs'), /idle/)
})

test('control characters in names stay text', async () => {
  const name = '\x1b[2J\n\x9b'
  await ok(`consume jobs --group ${name}`)
  assert.match(await ok('groups'), /^\\u001b\[2J\\n\\u009b +classic/m)
  assert.match(await ok('groups --json'), /^[ -~]+\n$/)
  assert.equal((await json('groups'))[0].group, name)
})

test('a misspelled topic is an error, not a topic without readers', async () => {
  await fails('groups list --topic jbos', 1, /Did you mean 'jobs'/)
})

test('a number that looks like a time is a time or is refused, and an offset beyond the end gives a warning', async () => {
  const records = [0, 1, 2].map(at => ({ value: String(at), timestamp: 1_700_000_000_000 + 1000 * at }))
  // Disable retention, which would delete these old records once the broker has run for 30 seconds.
  await ok('topics create backlog -c retention.ms=-1')
  await kafka.produce('backlog', records)
  const reset = 'groups reset-offsets late --topic backlog -y'
  assert.equal((await json(`${reset} --to 2023-11-14T22:13:21Z`))[0].offset, 1)
  assert.equal(await ok('consume backlog --from 1700000001000 --until 1700000002000'), '1\n')
  const refusals = {
    1700000001: /If you mean a time, write 2023-11-14T22:13:21.000Z/,
    20231114: /If you mean a time, write 2023-11-14$/m,
    20231114221321: /the highest end is 3. Write a time like/,
    9999999999999: /no partition has the offset/,
  }
  for (const [number, message] of Object.entries(refusals)) {
    await fails(`${reset} --to ${number}`, 1, message)
    await fails(`consume backlog --from ${number} --group fresh`, 1, message)
  }
  assert.equal(await ok('consume backlog --group late'), '1\n2\n')
  for (const line of [`${reset} --to 4`, `${reset} --shift-by 1`, 'consume backlog --from 4']) {
    await fails(line, 0, /Warning: backlog-0 ends before the offset 4, so its end 3 is used/)
  }
  await fails(`${reset} --to 3`, 0, /^$/)
})

test('describe warns of a committed offset beyond the end', async context => {
  await ok('topics create short -p 1')
  await ok('produce short', { input: numbered(10) })
  const stored = groupOffsets(await clientFor(context, kafka.bootstrapServers), 'ahead')
  const warningAt = async (offset: number) => {
    await stored.write([{ topic: 'short', partition: 0, offset }])
    const { status, stderr } = await run('groups describe ahead')
    assert.equal(status, 0)
    return stderr
  }
  assert.match(await warningAt(5000), /out of range in short-0 \(offset 5000, end 10\).*auto\.offset\.reset/)
  assert.equal(await warningAt(10), '')
})
