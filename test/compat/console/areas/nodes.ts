import assert from 'node:assert/strict'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { getPartitions } from '#src/kafka-client/partitions.js'
import { runOrThrow } from '../../../harness/process.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'
import { OTTLA } from '../target.js'
import { startTwoNodes } from '../two-nodes.js'

export async function checks({ check, defer, isKafka }: ConsoleSuite): Promise<void> {
  const { bootstrap, consoleUrl, second } = await startTwoNodes(isKafka, defer)
  const client = await clientOf(bootstrap)
  defer(() => client.close())
  const assignments = [{ partitionIndex: 0, brokerIds: [1] }]
  const topics = ['jobs', 'logs'].map(name => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments,
    configs: [],
  }))
  await client.toController('topics', CreateTopics, { topics }, response => response.topics)
  await runOrThrow(process.execPath, [OTTLA, 'produce', 'logs', '-b', bootstrap], { input: 'x\n'.repeat(1000) })
  const expectPartition = (topic: string, replicas: readonly number[], leader: number) =>
    eventually(async () => {
      const [found] = await getPartitions(client, [topic])
      assert.deepEqual([found!.replicas, found!.leader], [replicas, leader])
    })

  await check('brokers show their disks, and the quorum its nodes', async tab => {
    await tab.open('/nodes', consoleUrl)
    await tab.seeRows('Brokers', [
      ['Broker 1', 'up', /:\d+/, MARKUP, '2', '2', '0'],
      ['Broker 2', 'up'],
    ])
    await tab.click('Broker 1')
    await tab.seeRows('Log directories', [[/./, 'online', '2', /KiB/, /free/]])
    await tab.audit('broker')
    await tab.open('/nodes?tab=quorum')
    await tab.seeRows('Quorum', [
      ['1', 'leader', 'active', '0'],
      ['2', 'observer', 'active', '0'],
    ])
    await tab.audit('quorum')
  })

  await check('a partition gets a new replica, which an election makes its leader', async tab => {
    await tab.open('/nodes?tab=reassignments', consoleUrl)
    await tab.click('Reassign partitions')
    await tab.fill({ Topic: 'jobs', 'Replication factor': '2', 'Broker 2': true })
    await tab.audit('reassign')
    await tab.click('Preview')
    assert.equal(await tab.dialog.getByLabel('New replicas of jobs-0').inputValue(), '1, 2')
    await tab.fill({ 'New replicas of jobs-0': '2, 1' })
    await tab.audit('reassign-preview')
    await tab.submit('Reassign 1 partition')
    await expectPartition('jobs', [2, 1], 1)
    await tab.click('Brokers')
    await tab.click('Elect preferred leaders')
    await tab.submit('Elect')
    await expectPartition('jobs', [2, 1], 2)
  })

  await check('a stopped broker stays listed, and a move to it shows its progress until it is cancelled', async tab => {
    await second.stop()
    await tab.open('/nodes', consoleUrl)
    await tab.seeRows('Brokers', [
      ['Broker 1', 'up'],
      ['Broker 2', 'fenced', /:\d+/, MARKUP, '0'],
    ])
    await tab.audit('brokers')
    await tab.click('Reassignments')
    await tab.click('Reassign partitions')
    await tab.fill({ Topic: 'logs' })
    await tab.click('Preview')
    await tab.fill({ 'New replicas of logs-0': '2' })
    await tab.submit('Reassign 1 partition')
    await tab.seeRows('Reassignments', [['logs-0', '1', '2', '2', /^0 B of .* KiB/]])
    await tab.audit('reassignments')
    await tab.click('Cancel logs-0')
    await tab.submit('Stop moving')
    await tab.see('No partition is moving')
    await expectPartition('logs', [1], 1)
  })
}
