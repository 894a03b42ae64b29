/** Ottla and other registries take over each other's `_schemas` topic. */

import { type EmbeddedBroker, type RecordToProduce, type StartBrokerOptions, startBroker } from '#src/index.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { demand, runScript } from './exchange.js'
import { readRecorded, writeRecorded } from './recorded.js'
import { BASIC, type Chapters, STORED } from './script/chapters.js'
import { get, put } from './script/step.js'
import { assertTakesOver, type SubjectContent, survey } from './survey.js'

const TOPIC = '_schemas'

/** The other registries, with the chapters whose features they have. */
export const KINDS: Readonly<Record<string, Chapters>> = { confluent: STORED, karapace: BASIC }

export async function withBroker<T>(
  options: StartBrokerOptions,
  body: (broker: EmbeddedBroker) => Promise<T>,
): Promise<T> {
  await using broker = await startBroker(options)
  return await body(broker)
}

/** Runs a shell command that starts another registry on the broker. */
async function withOther<T>(command: string, broker: EmbeddedBroker, body: (url: string) => Promise<T>): Promise<T> {
  const port = await freePort()
  const url = `http://127.0.0.1:${port}`
  const env = { PORT: String(port), BOOTSTRAP: broker.bootstrapServers }
  const program = new Program('other-registry', ['sh', '-c', command], { env })
  await using _program = atEnd(() => program.ended(0))
  // It accepts writes only after it has read the topic and won its election.
  await eventually(async () => {
    program.assertRunning()
    await demand(url, put('/config', { compatibility: (await demand(url, get('/config'))).compatibilityLevel }))
  }, 120_000)
  return await body(url)
}

/** Records what another registry writes to the topic, and what it serves then. */
export async function recordTopic(kind: string, command: string): Promise<void> {
  await withBroker({}, broker =>
    withOther(command, broker, async url => {
      await runScript(url, KINDS[kind]!)
      writeRecorded(`${kind}-subjects`, await survey(url))
      writeRecorded(`${kind}-topic`, await broker.records(TOPIC))
    }),
  )
}

/** Keeps the last record of each key, unless it is a tombstone. */
function compacted(records: readonly RecordToProduce[]): RecordToProduce[] {
  const last = new Map(records.map(record => [record.key, record]))
  return records.filter(record => last.get(record.key) === record && record.value !== null)
}

/** Karapace forgets the level of a permanently deleted subject, but writes no tombstone. Ottla serves the record. */
function expectedOf(kind: string): SubjectContent[] {
  return readRecorded<SubjectContent>(`${kind}-subjects`).map(content =>
    kind === 'karapace' && content.subject === 'old' ? { ...content, level: 'FULL' } : content,
  )
}

export async function checkRecordedTopics(context: SuiteContext): Promise<void> {
  for (const kind of Object.keys(KINDS)) {
    const whole = readRecorded<RecordToProduce>(`${kind}-topic`)
    for (const [name, records] of Object.entries({ whole, compacted: compacted(whole) })) {
      await check(context, `topic: Ottla serves and continues the ${name} topic of ${kind}`, async () => {
        const dataDirectory = temporaryFolder(context, 'registry')
        const topics = { [TOPIC]: { partitions: 1, config: { 'cleanup.policy': 'compact' } } }
        await withBroker({ dataDirectory, topics }, broker => broker.produce(TOPIC, records))
        await withBroker({ dataDirectory, registry: true }, broker =>
          assertTakesOver(broker.registryUrl!, expectedOf(kind)),
        )
      })
    }
  }
}

export async function checkHandover(context: SuiteContext, kind: string, command: string): Promise<void> {
  await check(context, `topic: ${kind} serves and continues the topic of Ottla, and hands it back`, async () => {
    const dataDirectory = temporaryFolder(context, 'registry')
    const written = await withBroker({ dataDirectory, registry: true }, async ({ registryUrl }) => {
      await runScript(registryUrl!, KINDS[kind]!)
      return survey(registryUrl!)
    })
    const continued = await withBroker({ dataDirectory }, broker =>
      withOther(command, broker, async url => {
        await assertTakesOver(url, written)
        return survey(url)
      }),
    )
    await withBroker({ dataDirectory, registry: true }, broker => assertTakesOver(broker.registryUrl!, continued))
  })
}
