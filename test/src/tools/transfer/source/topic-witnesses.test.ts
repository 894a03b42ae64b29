import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Client } from '#src/kafka-client/client.js'
import { Failure } from '#src/kafka-client/failure.js'
import { TopicWitnesses } from '#src/tools/transfer/source/topic-witnesses.js'

test('two brokers list the topics, unless there is only one, and an unreachable broker is replaced', async () => {
  const listTwice = async (ids: number[]) => {
    const witnesses = new TopicWitnesses({
      metadata: async () => ({ brokers: ids.map(nodeId => ({ nodeId })) }),
      toBroker: async (id: number) => (id === 0 ? assert.fail(new Failure('away')) : { topics: [id] }),
    } as unknown as Client)
    return `${await witnesses.listTopics()} then ${await witnesses.listTopics()}`
  }
  assert.deepEqual(await Promise.all([[1], [1, 2], [0, 1, 2, 3]].map(listTwice)), [
    ' then ',
    '1,2 then 1,2',
    '1 then 1,2',
  ])
})
