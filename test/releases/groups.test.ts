/**
 * A directory of the first release with consumer, share and streams groups. The topic `orders` has six records. Each
 * group has one member, which has finished the offsets 1 to 3 and has not left.
 */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { startBroker } from '#src/index.js'
import { connectTo } from '../support/cluster-client.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../support/heartbeat-member.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'
import { until } from '../support/wait.js'

const MEMBERS = {
  consumer: { memberId: 'qWv8elopl8422DSDw8ltlg', memberEpoch: 2 },
  share: { memberId: 'b1dg1WfbxQ3M0bUeEsM7-Q', memberEpoch: 3 },
  streams: { memberId: '4qIcIr5Y-HKx0fU8iu3BZw', memberEpoch: 2 },
}

for (const type of HEARTBEAT_TYPES) {
  test(`the member of a ${type} group continues in its epoch, behind what it has finished`, async t => {
    const path = unpackedFolder(t, 'test/releases/groups.tar.gz')
    await using kafka = await startBroker({ dataDirectory: path })
    using member = await heartbeatMember(kafka.bootstrapServers, type, 'orders', MEMBERS[type])
    const { errorCode, memberEpoch } = await until(
      member.heartbeat,
      response => response.errorCode !== ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    )
    assert.deepEqual([errorCode, memberEpoch], [ErrorCode.NONE, MEMBERS[type].memberEpoch])
    if (type === 'share') {
      const acquired = await until(member.acquire, ({ length }) => length > 0)
      assert.deepEqual(
        acquired.map(({ firstOffset, lastOffset }) => `${firstOffset}-${lastOffset}`),
        ['0-0', '4-5'],
      )
      return
    }
    const peer = await connectTo(kafka.bootstrapServers)
    t.after(() => peer.close())
    const { topics } = await peer.send(OffsetFetch, 7, { groupId: type, topics: null })
    assert.equal(topics[0]?.partitions[0]?.committedOffset, 4)
  })
}
