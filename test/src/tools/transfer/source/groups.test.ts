import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'
import { Failure } from '#src/kafka-client/failure.js'
import { Report } from '#src/tools/transfer/report.js'
import type { SavedGroup } from '#src/tools/transfer/saved.js'
import { askCoordinatorsOnce } from '#src/tools/transfer/source/groups.js'
import { ModelCluster } from '../../backup/model-cluster.js'
import { textsOf } from '../../problems.js'

interface Source {
  /** Whether OffsetFetch takes only one group, as before version 8. */
  readonly isOld?: boolean
  readonly errorCode?: number
  readonly shareError?: Error
}

/** Reads the groups of a source that has the groups a, b and s. `errorCode` is the error for group b. */
async function ask({ isOld = false, errorCode = 0, shareError }: Source) {
  const { client } = new ModelCluster()
  const types = { a: '', b: 'Consumer', s: 'Share' }
  const listed = Object.entries(types).map(([groupId, groupType]) => ({ groupId, groupType }))
  const offsetsOf = ({ groupId }: { groupId: string }) => {
    const partitions = [{ errorCode: 0, partitionIndex: 0, committedOffset: groupId === 'a' ? 1 : 2, startOffset: 3 }]
    return { groupId, errorCode: groupId === 'b' ? errorCode : 0, topics: [{ name: 't', topicName: 't', partitions }] }
  }
  Object.assign(client, {
    async toBroker(broker: number, { name }: Api, request: { groupId: string; groups: { groupId: string }[] }) {
      if (name === 'ListGroups') return { errorCode: 0, groups: broker === 1 ? listed : [] }
      await null
      return isOld ? { ...offsetsOf(request), groups: [] } : { groups: request.groups.map(offsetsOf) }
    },
    toCoordinator: async (groupId: string) =>
      shareError ? assert.fail(shareError) : { groups: [offsetsOf({ groupId })] },
  })
  const [groups, report] = [new Map<string, SavedGroup>(), new Report()]
  await askCoordinatorsOnce(client, groups, report)
  const found = [...groups.values()].map(({ id, type, offsets }) => `${id} ${type} ${offsets[0]!.offset}`)
  return [...found.sort(), ...textsOf(report.problems)]
}

test('the offsets of all kinds of groups are read, also from a broker that answers for one group at a time', async () => {
  for (const isOld of [false, true])
    assert.deepEqual(await ask({ isOld }), ['a classic 1', 'b consumer 2', 's share 3'])
})

test('a deleted group is skipped and a refused one reported, but other errors end the reading', async () => {
  const others = ['a classic 1', 's share 3']
  assert.deepEqual(await ask({ errorCode: ErrorCode.GROUP_ID_NOT_FOUND }), others)
  assert.deepEqual(await ask({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }), [
    ...others,
    "Group 'b' is left out: GROUP_AUTHORIZATION_FAILED.",
  ])
  await assert.rejects(ask({ errorCode: ErrorCode.NOT_COORDINATOR }), /NOT_COORDINATOR/)
  for (const shareError of [new Failure('no login'), new TypeError('a bug')]) {
    await assert.rejects(ask({ shareError }), shareError)
  }
})

test('the list of groups may be incomplete if a coordinator has moved or is missing', async () => {
  for (const [leader, error] of [
    [2, /NOT_COORDINATOR/],
    [-1, /LEADER_NOT_AVAILABLE/],
  ] as const) {
    const cluster = new ModelCluster()
    const [log] = cluster.create('__consumer_offsets')
    cluster.before = api => api === 'ListGroups' && Object.assign(log!, { leader })
    await assert.rejects(askCoordinatorsOnce(cluster.client, new Map(), new Report()), error)
  }
})
