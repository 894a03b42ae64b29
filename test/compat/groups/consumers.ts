import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import { kafkaClasspath, startJava } from '../java.js'
import { kcat } from '../mixed/mixed-cluster.js'
import { rows, type Tools } from '../suites/tools/tools.js'
import type { PartContext } from './part.js'
import { createTopic, shareFromEarliest, WAIT_MS } from './requests.js'

const TOPIC = 'letters'
const LETTERS = [...'abcdef']

interface VerifiableEvent {
  readonly name: string
  readonly value?: string
  readonly success?: boolean
}

/** Checks Kafka's console consumers and verifiable consumers. */
export async function consumerChecks(context: PartContext, tools: Tools): Promise<void> {
  const { cluster } = context
  const write = (values: readonly string[]) =>
    kcat(['-P', '-b', cluster.bootstrap, '-t', TOPIC], `${values.join('\n')}\n`)
  const read = async (tool: string, count: number, ...args: string[]) =>
    rows(await tools.succeed(tool, ['--topic', TOPIC, '--group', tool, '--max-messages', String(count), ...args]))
  await createTopic(cluster, TOPIC, 1)
  await write(LETTERS)
  await check(context, 'console-consumer: continues at its offset with the other protocol', async () => {
    const values: string[][] = []
    for (const protocol of ['consumer', 'classic', 'consumer'])
      values.push(
        ...(await read('console-consumer', 2, '--from-beginning', '--command-property', `group.protocol=${protocol}`)),
      )
    assert.deepEqual(values.flat(), LETTERS)
  })
  for (const assignor of ['uniform', 'range']) {
    await check(context, `verifiable-consumer: reads and commits with the assignor ${assignor}`, () =>
      verify(
        context,
        'VerifiableConsumer',
        'offsets_committed',
        `--group-id ${assignor} --group-protocol consumer --group-remote-assignor ${assignor}`,
      ),
    )
  }
  await check(context, 'verifiable-share-consumer: reads and acknowledges', async () => {
    await shareFromEarliest(cluster, 'verified')
    await verify(
      context,
      'VerifiableShareConsumer',
      'offsets_acknowledged',
      '--group-id verified --acknowledgement-mode sync',
    )
  })
  await check(
    context,
    'console-share-consumer: released records come again, rejected and accepted ones do not',
    async () => {
      const tool = 'console-share-consumer'
      const expect = async (values: readonly string[], delivery: number, ...args: string[]) => {
        const found = await read(tool, values.length, '--formatter-property', 'print.delivery=true', ...args)
        assert.deepEqual(
          found,
          values.map(value => [`Delivery:${delivery}`, value]),
        )
      }
      await shareFromEarliest(cluster, tool)
      await expect(LETTERS, 1, '--release')
      await expect(LETTERS, 2, '--reject')
      for (const value of ['g', 'h']) {
        await write([value])
        await expect([value], 1)
      }
    },
  )
}

/** Runs a verifiable consumer, which must read all letters and report only successful events named `confirmation`. */
async function verify({ bootstrap }: PartContext, main: string, confirmation: string, flags: string): Promise<void> {
  const events: VerifiableEvent[] = []
  const args = `--bootstrap-server ${bootstrap} --topic ${TOPIC} --max-messages ${LETTERS.length} --verbose ${flags}`
  const program = startJava(
    'groups-verifiable',
    await kafkaClasspath(),
    [`org.apache.kafka.tools.${main}`, ...args.split(' ')],
    line => {
      if (line.startsWith('{')) events.push(JSON.parse(line) as VerifiableEvent)
    },
  )
  assert.equal(await program.ended(WAIT_MS), 0, `see ${program.logFile}`)
  const named = (wanted: string) => events.filter(({ name }) => name === wanted)
  assert.deepEqual(
    named('record_data').map(({ value }) => value),
    LETTERS,
  )
  assert.deepEqual(new Set(named(confirmation).map(({ success }) => success)), new Set([true]))
}
