import assert from 'node:assert/strict'
import { appendFileSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { CommittedReader } from '../committed-reader.js'
import { kafkaClasspath } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopics, withoutNode } from '../three-nodes.js'
import { ConnectWorker, type WorkerSettings } from './worker.js'

const SOURCES = ['source-a', 'source-b']
const SINK = 'sink'
const PARTITIONS = 3
/** The time between two lines of a file, ms. */
const INTERVAL_MS = 5
/** Connectors work when they have copied this many more lines. */
const GOES_ON_LINES = 300
/** How long connectors may be interrupted by a failure, ms. */
const GO_ON_MS = 180_000

/**
 * Two file sources write lines into a topic, and a file sink writes the topic into another file. Workers and nodes are
 * killed meanwhile.
 */
export async function connectChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const folder = temporaryFolder(context, 'connect')
  const lines = new Lines(context, folder)
  const settings = { bootstrap: context.bootstrap, prefix: context.prefix, folder, classpath: await kafkaClasspath() }
  const workers: ConnectWorker[] = []
  context.defer(() => Promise.all(workers.map(worker => worker.kill())))
  context.defer(() => lines.end())
  await createTopics(cluster, [lines.topic], PARTITIONS)
  lines.start()
  await check(context, 'two workers run two exactly-once sources and a sink', async () => {
    for (const name of ['connect-1', 'connect-2']) workers.push(await ConnectWorker.start(name, settings))
    await configure(workers[0]!, lines)
    await lines.goOn()
  })
  await check(context, 'a worker is killed, and the other one continues its tasks', () =>
    loseWorker(workers, settings, lines),
  )
  await check(context, 'a node is killed, and the connectors continue', () =>
    withoutNode(cluster, 1, () => lines.goOn()),
  )
  await check(context, 'each line of the files is in the topic exactly once', () => lines.areInTopic())
  await check(context, 'the committed positions of the sources are the ends of their files', async () => {
    for (const source of SOURCES) {
      await eventually(async () => assert.equal(await workers[0]!.positionOf(source), lines.sizeOf(source)))
    }
  })
  await check(context, 'the sink has written each line', () => lines.areInSink())
}

async function configure(worker: ConnectWorker, lines: Lines): Promise<void> {
  for (const source of SOURCES) {
    await worker.configure(source, {
      'connector.class': 'org.apache.kafka.connect.file.FileStreamSourceConnector',
      'tasks.max': '1',
      'exactly.once.support': 'required',
      file: lines.fileOf(source),
      topic: lines.topic,
    })
  }
  await worker.configure(SINK, {
    'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector',
    'tasks.max': '1',
    file: lines.fileOf(SINK),
    topics: lines.topic,
  })
}

/** Kills the worker that runs the first source, and starts a new one when the other worker has taken over. */
async function loseWorker(workers: ConnectWorker[], settings: WorkerSettings, lines: Lines): Promise<void> {
  const busy = await eventually(() => workers[0]!.workerOf(SOURCES[0]!), GO_ON_MS)
  const index = workers.findIndex(({ id }) => id === busy)
  const [killed] = workers.splice(index, 1)
  await killed!.kill()
  const [other] = workers
  for (const connector of [...SOURCES, SINK]) {
    await eventually(async () => assert.equal(await other!.workerOf(connector), other!.id), GO_ON_MS)
  }
  await lines.goOn()
  workers.push(await ConnectWorker.start('connect-3', settings))
  await lines.goOn()
}

/** The lines of the source files on their way through the topic to the file of the sink. */
class Lines {
  readonly topic: string
  readonly #folder: string
  readonly #written = new Map(SOURCES.map(source => [source, 0]))
  readonly #bootstrap: string
  #timer: NodeJS.Timeout | undefined
  #reader: CommittedReader | undefined

  constructor({ bootstrap, prefix }: SuiteContext, folder: string) {
    this.topic = `${prefix}lines`
    this.#bootstrap = bootstrap
    this.#folder = folder
  }

  fileOf(connector: string): string {
    return join(this.#folder, `${connector}.txt`)
  }

  sizeOf(connector: string): number {
    return statSync(this.fileOf(connector)).size
  }

  start(): void {
    this.#reader = new CommittedReader(this.#bootstrap, this.topic)
    for (const source of SOURCES) writeFileSync(this.fileOf(source), '')
    this.#timer = setInterval(() => {
      for (const [source, number] of this.#written) {
        appendFileSync(this.fileOf(source), `${source} line ${number}\n`)
        this.#written.set(source, number + 1)
      }
    }, INTERVAL_MS)
  }

  /** Waits until every source and the sink have copied more lines. */
  async goOn(): Promise<void> {
    const before = this.#copied()
    await eventually(async () => {
      this.#reader!.assertRunning()
      for (const [name, count] of this.#copied()) {
        const more = count - before.get(name)!
        assert.ok(more >= GOES_ON_LINES, `${name} has copied ${more} lines since`)
      }
    }, GO_ON_MS)
  }

  #copied(): Map<string, number> {
    const inTopic = this.#inTopic()
    const counts = SOURCES.map((source): [string, number] => [
      source,
      inTopic.filter(line => line.startsWith(source)).length,
    ])
    return new Map([...counts, [SINK, this.#inSink().length]])
  }

  async areInTopic(): Promise<string> {
    clearInterval(this.#timer)
    const expected = this.#expected()
    await eventually(async () => assert.ok(this.#inTopic().length >= expected.length), GO_ON_MS)
    assert.deepEqual(this.#inTopic().toSorted(), expected)
    return `${expected.length} lines`
  }

  /** The file sink may repeat lines after a failure, because it stores no offsets with them. */
  async areInSink(): Promise<void> {
    const expected = this.#expected()
    await eventually(async () => assert.deepEqual([...new Set(this.#inSink())].sort(), expected), GO_ON_MS)
  }

  end(): void {
    clearInterval(this.#timer)
    this.#reader?.stop()
  }

  #expected(): string[] {
    return SOURCES.flatMap(source => textLines(this.fileOf(source))).sort()
  }

  /** The records have no key. */
  #inTopic(): string[] {
    return this.#reader!.lines.map(line => line.trim())
  }

  #inSink(): string[] {
    return textLines(this.fileOf(SINK))
  }
}

function textLines(file: string): string[] {
  if (!existsSync(file)) return []
  return readFileSync(file, 'utf8').split('\n').slice(0, -1)
}
