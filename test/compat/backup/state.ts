/** What a cluster has beside its records must survive two rounds of backup and restore. */

import assert from 'node:assert/strict'
import { heartbeatMember } from '../../support/heartbeat-member.js'
import { eventually } from '../../support/wait.js'
import type { Drill } from './drill.js'
import { PartitionClient, SETTLE_MS } from './partition-client.js'

const JOBS = 300
const IN_FILE = {
  'min.insync.replicas': '1',
  'log.retention.hours': '1000',
  'message.max.bytes': '3000000',
  'log.flush.interval.messages': '5',
}
const DYNAMIC = 'log.message.timestamp.type=LogAppendTime unclean.leader.election.enable=true'
/** The options that a topic gets from the defaults above. */
const INHERITED = {
  'retention.ms': '3600000000',
  'max.message.bytes': '3000000',
  'message.timestamp.type': 'LogAppendTime',
  'unclean.leader.election.enable': 'true',
  'flush.messages': '5',
}
/** `planned` has neither members nor offsets. */
const GROUP_OPTIONS = [
  ['share', 'share.auto.offset.reset', 'earliest'],
  ['planned', 'share.auto.offset.reset', 'earliest'],
  ['billing', 'consumer.session.timeout.ms', '50000'],
] as const

export async function savedState(drill: Drill): Promise<void> {
  const source = drill.cluster.node(1)
  const [first, second] = [drill.url('first'), drill.url('second')]
  source.configure({ ...IN_FILE, 'share.coordinator.state.topic.min.isr': '1' })
  await source.start()
  await drill.step('a backup has status 0', async () => {
    await prepare(drill, source.address)
    await drill.ottla(`backup ${first}`)
  })
  await expectMatch(drill, first, source.address, 'the source')
  await drill.withRestored(first, async address => {
    await expectMatch(drill, first, address, 'the restored cluster')
    await drill.ottla(`backup ${second} -b ${address}`)
  })
  await drill.withRestored(second, address => expectState(drill, address))
}

async function prepare(drill: Drill, address: string): Promise<void> {
  await drill.ottla(`configs set --cluster ${DYNAMIC} --yes`)
  await drill.createTopics('jobs --partitions 1')
  await drill.ottla('produce jobs', { input: 'job\n'.repeat(JOBS) })
  await drill.ottla('groups reset-offsets billing --topic jobs --to 7 --yes')
  for (const [group, name, value] of GROUP_OPTIONS) await drill.ottla(`configs set --group ${group} ${name}=${value}`)
  using member = await heartbeatMember(address, 'share', 'jobs')
  assert.equal(await firstDelivered(member), 0)
  await member.finish(0, JOBS - 1)
  await member.leave()
}

function expectMatch(drill: Drill, url: string, address: string, what: string): Promise<void> {
  return drill.check(`verify --against finds no difference to ${what}`, async () => {
    const { comparison } = JSON.parse(await drill.ottla(`backup verify ${url} --against ${address} --json`))
    assert.deepEqual([comparison.records, comparison.wrong, comparison.changed], [JOBS, [], []])
  })
}

async function expectState(drill: Drill, address: string): Promise<void> {
  await drill.check('a topic keeps the defaults of the old brokers', async () => {
    assert.deepEqual(await drill.options(`--topic jobs ${Object.keys(INHERITED).join(' ')} -b ${address}`), INHERITED)
  })
  await drill.check('groups keep their options, also without offsets', async () => {
    for (const [group, name, value] of GROUP_OPTIONS) {
      assert.deepEqual(await drill.options(`--group ${group} ${name} -b ${address}`), { [name]: value })
    }
  })
  await drill.check('a share group gets none of the records that it has acknowledged', async () => {
    using client = new PartitionClient(address)
    await client.produce('jobs', 0, [{ key: null, value: Buffer.from('new') }])
    using member = await heartbeatMember(address, 'share', 'jobs')
    assert.equal(await firstDelivered(member), JOBS)
  })
}

/** Joins the share group, and resolves with the first offset that the member gets. */
async function firstDelivered(member: Awaited<ReturnType<typeof heartbeatMember>>): Promise<number> {
  await eventually(async () => assert.ok((await member.heartbeat()).assigned?.length), SETTLE_MS)
  return eventually(async () => (await member.acquire())[0]?.firstOffset ?? assert.fail('no delivery'), SETTLE_MS)
}
