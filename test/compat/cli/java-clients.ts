import assert from 'node:assert/strict'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { describeEnd } from '../../harness/process.js'
import { commandsFor, numbered } from '../../src/cli/admin/run.js'
import { eventually } from '../../support/wait.js'
import { kafkaClasspath, startJava } from '../java.js'
import { ToolServer } from '../tool-server.js'

/** The commands exchange records with Kafka's own clients and codecs, and describe their groups. */
export async function checkJavaClients(context: SuiteContext): Promise<void> {
  const { ok, fails, json } = commandsFor({ bootstrapServers: context.bootstrap })
  const argsOf = (line: string) => [...line.split(' '), '--bootstrap-server', context.bootstrap]
  const input = numbered(200).replaceAll('\n', '\tvalue\n')
  await check(context, 'Kafka reads and writes each compression type', async () => {
    for (const [at, type] of compressionTypes.entries()) {
      // The broker compresses the records again, with another type.
      await ok(`topics create ${type} -c compression.type=${compressionTypes[at + 1] ?? 'uncompressed'}`)
      await ok(`produce ${type} --compression ${type}`, { input })
      assert.equal(await ok(`consume ${type}`), input)
    }
  })
  await check(context, 'keys go to the same partitions as with the Java client', async () => {
    await ok('topics create ours theirs -p 3')
    await ok('produce ours --key-separator \\t', { input })
    const tools = new ToolServer()
    const args = argsOf('--topic theirs --reader-property parse.key=true')
    const finished = await tools.run('console-producer', args, { input, timeoutMs: 120_000 }).finally(() => tools.end())
    assert.ok(finished.code === 0, describeEnd(finished))
    for (const partition of [0, 1, 2]) {
      const read = (topic: string) => ok(`consume ${topic} -p ${partition} --key-separator :`)
      assert.equal(await read('ours'), await read('theirs'))
    }
  })
  await check(context, 'a group of the consumer protocol starts at reset offsets, and is described', async () => {
    await ok('groups reset-offsets java --topic ours --to -1 --yes')
    const settings = '--command-property group.protocol=consumer --command-property auto.commit.interval.ms=100'
    const args = argsOf(`org.apache.kafka.tools.consumer.ConsoleConsumer --topic ours --group java ${settings}`)
    const lines: string[] = []
    const consumer = startJava('console-consumer', await kafkaClasspath(), args, line => lines.push(line))
    try {
      await eventually(async () => {
        const [{ type, lag, members }] = await json('groups describe java')
        assert.deepEqual([type, lag, members[0]?.partitions.length], ['consumer', 0, 3])
      }, 90_000)
      await fails('groups delete java --yes', 1, /has 1 member/)
    } finally {
      await consumer.stop()
    }
    assert.equal(lines.filter(line => line === 'value').length, 3)
  })
}
