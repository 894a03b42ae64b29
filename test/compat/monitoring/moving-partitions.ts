import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { commit } from '../../src/services/metrics/requests.js'
import { scrape } from '../../src/services/metrics/scrape.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { type Nodes, WAIT_MS } from './nodes.js'

const PARTITIONS = 10_000
const TOPICS = ['many-0', 'many-1', 'many-2', 'many-3']
const PER_TOPIC = PARTITIONS / TOPICS.length

/** Moves all partitions from node 1 to node 2. Every scrape must be valid, and Kafka requests must overtake a scrape. */
export async function checkMovingPartitions(nodes: Nodes): Promise<void> {
  const [one, two] = nodes
  for (const name of TOPICS) {
    await one.createTopic(name, new Array(PER_TOPIC).fill([1]))
    await commit(one.address, 'many', name, new Array(PER_TOPIC).fill(0))
  }
  const partitions = Array.from({ length: PER_TOPIC }, (_, partitionIndex) => ({ partitionIndex, replicas: [2] }))
  const move = async () => {
    for (const name of TOPICS) {
      const request = { topics: [{ name, partitions }] }
      // The request may time out on a slow machine. To repeat it changes nothing.
      const send = async () =>
        assert.equal((await askAddress(one.address, AlterPartitionReassignments, request)).errorCode, 0)
      await eventually(send, WAIT_MS)
    }
  }
  const watch = async () => {
    for (const deadline = Date.now() + 3 * WAIT_MS; ;) {
      const keys = await Promise.all(nodes.map(async node => [...(await scrape(node)).keys()]))
      const counts = (start: string) => keys.map(all => all.filter(key => key.startsWith(start)).length)
      const replicas = counts('kafka_log_log_size{topic="many-')
      const lags = Math.max(...counts('kafka_consumergroup_lag{consumergroup="many"'))
      if (replicas[0] === 0 && replicas[1] === PARTITIONS && lags === PARTITIONS) return
      assert.ok(Date.now() < deadline, `replicas: ${replicas}; lags: ${lags}`)
      await pause(1000)
    }
  }
  await Promise.all([watch(), move()])
  await eventually(async () => {
    const startedAt = performance.now()
    const waits: number[] = []
    let isDone = false
    const scraped = fetch(`${two.httpUrl}/metrics`, { method: 'HEAD' }).finally(() => (isDone = true))
    while (!isDone) {
      const sentAt = performance.now()
      await askAddress(two.address, ApiVersions, {}, 0)
      waits.push(performance.now() - sentAt)
    }
    await scraped
    const [tookMs, longestMs] = [performance.now() - startedAt, Math.max(...waits)]
    const text = `a scrape took ${tookMs.toFixed(0)} ms, the slowest of ${waits.length} requests meanwhile ${longestMs.toFixed(0)} ms`
    assert.ok(longestMs < tookMs / 2, text)
    process.stdout.write(`     ${text}\n`)
  }, WAIT_MS)
}
