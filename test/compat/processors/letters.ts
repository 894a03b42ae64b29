import assert from 'node:assert/strict'
import { join } from 'node:path'
import { check, type SuiteContext } from '../../harness/checks.js'
import type { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { CommittedReader } from '../committed-reader.js'
import { compileJava, kafkaClasspath, startJava } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopics, withoutNode } from '../three-nodes.js'

const PARTITIONS = 3
/** A system works when it has copied this many more records. */
const GOES_ON_RECORDS = 1000
export const GO_ON_MS = 120_000
export const sourceFolder = join(compatDirectory, 'processors')

/** Compiles the program that writes the input. Returns its class path. */
export async function installLetters(): Promise<string> {
  return compileJava('letters', [join(sourceFolder, 'Letters.java')], await kafkaClasspath())
}

/** A system that copies records from one topic to another one, with values in upper case. */
export interface Copier {
  readonly name: string
  readonly delivery: 'exactly once' | 'at least once'
  /** Starts the system, or continues from its checkpoints. */
  readonly start: (input: string, output: string) => Program
}

/**
 * Copies a topic that contains aborted transactions, while a node and the system itself are killed. `checkMore` gets the
 * committed lines `key value` of the input, in alphabetical order, while the system is still running.
 */
export async function copyLetters(
  context: SuiteContext,
  cluster: MixedCluster,
  copier: Copier,
  checkMore: (committed: readonly string[]) => Promise<void> = async () => {},
): Promise<void> {
  const { name, delivery } = copier
  const [input = '', output = ''] = ['letters', 'copies'].map(
    topic => `${context.prefix}${name.toLowerCase()}-${topic}`,
  )
  await createTopics(cluster, [input, output], PARTITIONS)
  let committed = -1
  const writer = startJava(`${name}-input`, await installLetters(), ['Letters', context.bootstrap, input], line => {
    if (line.startsWith('committed ')) committed = Number(line.split(' ')[1])
  })
  const reader = new CommittedReader(context.bootstrap, output)
  let system = copier.start(input, output)
  context.defer(() => reader.stop())
  context.defer(() => Promise.all([system, writer].map(program => program.stop('SIGKILL'))))
  const goOn = async () => {
    const before = reader.lines.length
    await eventually(async () => {
      for (const one of [system, writer, reader]) one.assertRunning()
      assert.ok(reader.lines.length >= before + GOES_ON_RECORDS, `${reader.lines.length - before} more records`)
    }, GO_ON_MS)
  }
  const expected = () => Array.from({ length: committed }, (_, number) => `key-${number % 10} letter ${number}`).sort()
  await check(context, `${name} reads a topic and writes another one`, goOn)
  await check(context, `a node is killed, and ${name} continues`, () => withoutNode(cluster, 1, goOn))
  await check(context, `${name} is killed, and continues from its checkpoints`, async () => {
    await system.stop('SIGKILL')
    system = copier.start(input, output)
    await goOn()
  })
  await check(context, `${name} has written each committed record ${delivery}, and no aborted one`, async () => {
    writer.endInput()
    assert.equal(await writer.ended(GO_ON_MS), 0, `see ${writer.logFile}`)
    const found = () => (delivery === 'exactly once' ? reader.lines.toSorted() : [...new Set(reader.lines)].sort())
    await eventually(async () => assert.deepEqual(found(), expected().map(inUpperCase)), GO_ON_MS)
    return `${committed} records, ${reader.lines.length - committed} of them twice`
  })
  await checkMore(expected())
}

/** Changes only the value. */
function inUpperCase(line: string): string {
  const [key = '', ...value] = line.split(' ')
  return `${key} ${value.join(' ').toUpperCase()}`
}
