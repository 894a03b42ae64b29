import assert from 'node:assert/strict'
import { run } from '../../harness/process.js'
import { eventually, waitFor } from '../../support/wait.js'
import { compileClient, startJava } from '../java.js'
import { kcat } from '../mixed/mixed-cluster.js'
import { attempt, type ClusterPair, ottla } from './cluster-pair.js'

const TOPIC = 'orders'

/** Writes to a mirrored topic too early, and mirrors in the wrong direction. */
export async function refusals(pair: ClusterPair): Promise<void> {
  const { source, target } = pair
  const write = (value: string) => kcat(['-b', source.bootstrap, '-P', '-t', TOPIC], `${value}\n`)
  const expectRecords = async (expected: string) =>
    assert.equal(await kcat(['-b', target.bootstrap, '-C', '-t', TOPIC, '-e', '-q', '-f', '%o %s,']), expected)
  await pair.createTopics(`${TOPIC} --partitions 1`)
  await pair.check('Kafka is refused as a target, and stays unchanged', () => expectKafkaRefused(pair))
  await write('first')
  pair.startMirror()
  await pair.untilMirrored(() => expectRecords('0 first,'))
  await pair.check('librdkafka gets a policy violation, and does not retry', async () => {
    for (const setting of ['acks=1', 'enable.idempotence=true', 'transactional.id=kcat']) {
      const { code, stderr } = await run('kcat', ['-b', target.bootstrap, '-P', '-t', TOPIC, '-X', setting], {
        input: 'early\n',
      })
      assert.match(stderr, /Broker: Policy violation/)
      assert.equal(code, 1, stderr)
    }
  })
  const classpath = await compileClient('mirror', 'mirror/Refused.java')
  const results: string[] = []
  const java = startJava('mirror-refused', classpath, ['Refused', target.bootstrap, TOPIC], line => results.push(line))
  using _java = { [Symbol.dispose]: () => java.kill() }
  const writeWithJava = async (value: string) => {
    java.writeLine(value)
    await waitFor('both producers', () => results.length === 2 || !java.isRunning)
    java.assertRunning()
    return results.splice(0)
  }
  await pair.check('Java producers are told why, and what to do', async () => {
    for (const result of await writeWithJava('early'))
      assert.match(result, /PolicyViolationException: .*mirror promote/)
  })
  await pair.check('the refused records and their aborted transactions take no offsets', async () => {
    await write('second')
    await pair.untilMirrored(() => expectRecords('0 first,1 second,'))
  })
  await pair.check('the same Java producers can write after the promotion', async () => {
    await pair.promote()
    assert.deepEqual(await writeWithJava('new'), ['written', 'written'])
    await eventually(() => expectRecords('0 first,1 second,2 new,3 new,'))
  })
}

async function expectKafkaRefused({ source: kafka, target }: ClusterPair): Promise<void> {
  await eventually(() => ottla(target, 'topics create invoices'))
  const listTopics = async () => (await kcat(['-b', kafka.bootstrap, '-L'])).match(/topic ".*"/g)
  const { code, stderr } = await attempt(kafka, `mirror ${target.allAddresses}`)
  assert.equal(code, 1, stderr)
  assert.match(stderr, /cannot take records with their offsets: it runs Apache Kafka/)
  assert.deepEqual(await listTopics(), [`topic "${TOPIC}"`])
}
