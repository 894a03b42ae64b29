import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { closing } from '../harness/checks.js'
import { askAddress, connectTo } from '../support/cluster-client.js'
import { newTopic } from '../support/fixtures/new-topics.js'
import { eventually } from '../support/wait.js'

const TOPICS_OF_A_REQUEST = 100
const EXISTS: ReadonlySet<number> = new Set([ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS])

/** Creates topics with `partitions` partitions each. Calls `onCreated` with the number of topics created so far. */
export function createPartitions(
  port: number,
  topics: number,
  partitions: number,
  replicationFactor = 1,
  onCreated: (topics: number) => void = () => {},
): Promise<void> {
  const names = Array.from({ length: topics }, (_, index) => `partitions-${index}`)
  return createTopics(port, names, partitions, replicationFactor, onCreated)
}

/** Like `createPartitions`, for topics with the given names. */
export async function createTopics(
  port: number,
  names: readonly string[],
  partitions: number,
  replicationFactor = 1,
  onCreated: (topics: number) => void = () => {},
  configs: Readonly<Record<string, string>> = {},
): Promise<void> {
  using peer = closing(await connectTo(port, { clientId: 'bench', requestTimeoutMs: 120_000 }))
  for (let from = 0; from < names.length; from += TOPICS_OF_A_REQUEST) {
    const some = names.slice(from, from + TOPICS_OF_A_REQUEST)
    const response = await peer.send(CreateTopics, 7, {
      timeoutMs: 120_000,
      topics: some.map(name => newTopic(name, partitions, replicationFactor, configs)),
    })
    // If a controller fails, the broker sends the request to the next one, where the topics may already exist.
    const failed = response.topics.find(({ errorCode }) => !EXISTS.has(errorCode))
    if (failed !== undefined) throw new Error(`${failed.name}: ${failed.errorCode} ${failed.errorMessage}`)
    onCreated(from + some.length)
  }
}

/** Waits until a single broker serves all partitions of `createPartitions`. */
export function untilServed(port: number, count: number, partitionCount: number): Promise<void> {
  const partitions = Array.from({ length: partitionCount }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: -1,
  }))
  let topics = Array.from({ length: count }, (_, index) => ({ name: `partitions-${index}`, partitions }))
  return eventually(async () => {
    for (; topics.length > 0; topics = topics.slice(10)) {
      const response = await askAddress(
        `127.0.0.1:${port}`,
        ListOffsets,
        { replicaId: -1, topics: topics.slice(0, 10) },
        7,
      )
      assert.ok(response.topics.every(topic => topic.partitions.every(({ errorCode }) => errorCode === 0)))
    }
  }, 300_000)
}
