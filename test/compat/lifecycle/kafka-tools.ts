import assert from 'node:assert/strict'
import type { SuiteContext } from '../../harness/checks.js'
import { makeTools } from '../suites/tools/tools.js'
import { withToolServer } from '../tool-server.js'
import { BULK_PARTITIONS, BULK_TOPIC, bulkRecords } from './load.js'
import type { Site } from './site.js'

/** Asks Kafka's own tools what the commands have left. */
export async function verifyWithTools(site: Site, context: SuiteContext): Promise<void> {
  const tools = makeTools({ ...withToolServer(context), bootstrap: site.cluster.bootstrap })
  const running = site.running.map(({ id }) => id)
  const numbersIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(match => Number(match[1])).sort()
  for (const type of ['topics', 'brokers']) {
    const options = await tools.succeed('configs', ['--describe', '--entity-type', type])
    assert.match(options, /Dynamic configs for/)
    assert.doesNotMatch(options, /throttled|io\.max\.bytes|cordoned/)
  }
  assert.match(await tools.succeed('reassign-partitions', ['--list']), /No partition reassignments found/)
  assert.equal((await tools.succeed('topics', ['--describe', '--under-replicated-partitions'])).trim(), '')
  const brokers = await tools.succeed('cluster', ['list-endpoints', '--include-fenced-brokers'])
  assert.deepEqual(numbersIn(brokers, /^(\d+)\s/gm), running)
  const quorum = await tools.succeed('metadata-quorum', ['describe', '--replication'])
  const voters = (await site.voters()).map(({ id }) => id)
  assert.deepEqual(numbersIn(quorum, /^(\d+)\s.*(?:Leader|Follower)/gm), voters)
  const expected = Array.from({ length: BULK_PARTITIONS }, (_, partition) =>
    Array.from({ length: bulkRecords(partition) }, (_, number) => `${BULK_TOPIC}-${partition}:${number}`),
  ).flat()
  const flags = ['--topic', BULK_TOPIC, '--from-beginning', '--max-messages', String(expected.length)]
  const values = (await tools.succeed('console-consumer', flags)).trim().split('\n')
  assert.deepEqual(values.sort(), expected.sort())
}
