import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../../support/heartbeat-member.js'
import { joinAlone } from './group-member.js'

test('a forced rebalance makes classic members join again, and needs a group with members', async () => {
  await using kafka = await startBroker({ topics: ['t'] })
  await joinAlone(kafka.bootstrapServers, 'jobs', 't')
  await kafka.rebalance('jobs')
  await assert.rejects(kafka.groupStable('jobs', { timeout: 0 }), /PreparingRebalance with 1 member/)
  await assert.rejects(kafka.rebalance('job'), /the group does not exist; groups: jobs$/)
  await kafka.evict('jobs')
  await assert.rejects(kafka.rebalance('jobs'), /the group has no members/)
})

test('a forced rebalance gives the members of other groups a new epoch, and appears in the trace', async () => {
  await using kafka = await startBroker({ topics: ['t'] })
  for (const group of HEARTBEAT_TYPES) {
    using member = await heartbeatMember(kafka.bootstrapServers, group, 't')
    await member.join()
    const { memberEpoch } = await member.heartbeat()
    await kafka.rebalance(group)
    assert.equal((await member.heartbeat()).memberEpoch, memberEpoch + 1)
    assert.equal(kafka.trace({ group }).rebalances.at(-1)!.reason, 'a test has forced a rebalance')
  }
})
