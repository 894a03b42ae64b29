import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Heartbeat } from '#protocol/messages/heartbeat.js'
import { heartbeat } from '#src/handlers/heartbeat.js'
import { GroupWorld } from './group-support.js'

test('a member sends heartbeats in every version, and an unknown member gets an error', async () => {
  const world = new GroupWorld()
  const memberId = await world.join({ groupInstanceId: 'i' })
  for (const version of [0, 1, 2, 3, 4]) {
    const beat = async (id: string, generationId: number, instance: object = {}) => {
      const { errorCode } = await world.ask(Heartbeat, heartbeat, version, {
        groupId: 'g',
        generationId,
        memberId: id,
        ...instance,
      })
      return errorName(errorCode)
    }
    assert.equal(await beat(memberId, 1), 'NONE')
    assert.equal(await beat(memberId, 2), 'ILLEGAL_GENERATION')
    assert.equal(await beat('other', 1), 'UNKNOWN_MEMBER_ID')
    if (version >= 3) assert.equal(await beat('other', 1, { groupInstanceId: 'i' }), 'FENCED_INSTANCE_ID')
  }
})
