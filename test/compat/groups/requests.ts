import assert from 'node:assert/strict'
import { errorName } from '#protocol/errors.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import { askAddress } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { eventually } from '../../support/wait.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { SETTLE_MS } from '../mixed/mixed-cluster.js'

/** How long a check waits. Longer than a session timeout or the timeout of a client's call. */
export const WAIT_MS = 120_000
export const OFFSETS = '__consumer_offsets'
export const SHARE_STATE = '__share_group_state'
const GROUP_RESOURCE = 32

export type GroupType = 'classic' | 'consumer' | 'share' | 'streams'

/** Returns the response. Throws if it contains an error code at any level. */
export function succeeded<Response>(response: Response): Response {
  const text = JSON.stringify(response, (key, value) => (key === 'records' ? undefined : value))
  const code = /[eE]rrorCode":(-?[1-9]\d*)/.exec(text)?.[1]
  if (code !== undefined) assert.fail(`${errorName(Number(code))}: ${text}`)
  return response
}

export function anyBroker(cluster: MixedCluster): string {
  return cluster.bootstrap.split(',')[0]!
}

/** Creates a topic with a replica on every broker. Returns its id. */
export async function createTopic(cluster: MixedCluster, name: string, partitions: number, configs = {}) {
  const replicationFactor = cluster.brokers.length
  const topics = [newTopic(name, partitions, replicationFactor, configs)]
  // The controller refuses the replicas until all brokers are registered.
  const create = async () => succeeded(await askAddress(anyBroker(cluster), CreateTopics, { topics }))
  const created = await eventually(create, SETTLE_MS)
  await cluster.untilInSync([name], replicationFactor)
  return created.topics[0]!.topicId
}

/** Lets a new share group start at the first record. Resolves when all brokers know. */
export async function shareFromEarliest(cluster: MixedCluster, group: string): Promise<void> {
  const resource = { resourceType: GROUP_RESOURCE, resourceName: group }
  const name = 'share.auto.offset.reset'
  const resources = [{ ...resource, configs: [{ name, configOperation: 0, value: 'earliest' }] }]
  succeeded(await askAddress(anyBroker(cluster), IncrementalAlterConfigs, { resources, validateOnly: false }))
  for (const { address } of cluster.brokers) {
    await eventually(async () => {
      const { results } = await askAddress(address, DescribeConfigs, {
        resources: [{ ...resource, configurationKeys: [name] }],
      })
      assert.equal(results[0]?.configs[0]?.value, 'earliest')
    })
  }
}

/** Calls `ask` with the address of the group's coordinator until it succeeds. */
export function atCoordinator<Result>(
  cluster: MixedCluster,
  group: string,
  ask: (address: string) => Promise<Result>,
): Promise<Result> {
  return eventually(async () => {
    const found = await askAddress(anyBroker(cluster), FindCoordinator, { keyType: 0, coordinatorKeys: [group] })
    return succeeded(await ask(cluster.node(succeeded(found).coordinators[0]!.nodeId).address))
  }, WAIT_MS)
}

/** Waits until the group is stable with this type and number of members. Returns their sorted ids. */
export function untilStable(cluster: MixedCluster, group: string, type: GroupType, size: number): Promise<string[]> {
  return atCoordinator(cluster, group, async address => {
    const { groups } = await askAddress(address, ListGroups, { statesFilter: [], typesFilter: [] })
    const listed = groups.find(({ groupId }) => groupId === group)
    assert.deepEqual([group, listed?.groupType.toLowerCase(), listed?.groupState], [group, type, 'Stable'])
    const { members } = succeeded(await describe(address, group, type)).groups[0]!
    assert.equal(members.length, size, `members of ${group}: ${members.map(({ clientId }) => clientId)}`)
    return members.map(({ memberId }) => memberId).sort()
  })
}

function describe(address: string, group: string, type: GroupType) {
  const includeAuthorizedOperations = false
  const request = { groupIds: [group], includeAuthorizedOperations }
  if (type === 'consumer') return askAddress(address, ConsumerGroupDescribe, request)
  if (type === 'share') return askAddress(address, ShareGroupDescribe, request)
  if (type === 'streams') return askAddress(address, StreamsGroupDescribe, request, 0)
  return askAddress(address, DescribeGroups, { groups: [group], includeAuthorizedOperations })
}
