import { parseArgs } from 'node:util'
import { startCluster } from '#src/index.js'
import type { SuiteContext } from '../../harness/checks.js'
import { PrintedResults } from '../printed-results.js'
import { checkAnswers, printSideBySide } from './answers.js'
import { checkAvroValues } from './avro-values.js'
import { checkConverters } from './converters.js'
import { runScript } from './exchange.js'
import { checkProtobufValues } from './protobuf-values.js'
import { readRecorded, writeRecorded } from './recorded.js'
import { SCRIPT } from './script/chapters.js'
import { checkLogins, checkSerializers, installClients, topicsOf } from './serializers.js'
import { checkHandover, checkRecordedTopics, KINDS, recordTopic, withBroker } from './topic.js'

const usage = `npm run compat -- registry [options]

Tests the schema registry. The parts:

  answers       compares the answers to a script of requests with the recorded ones of Confluent's registry 8.0.0
  topic         serves and continues the recorded _schemas topics of Confluent's registry and Karapace 4.1.4
  serializers   writes and reads all formats with the serializers for Node.js and Python
  logins        does the same with users and ACLs
  avro          compares Ottla's codec with these serializers, for logical types, unions and references
  protobuf      does the same for Protobuf's well-known types and nested messages, and for JSON Schema

  --only A,B         only run these parts
  --against URL      answers: also run the script on this empty registry, and compare. It changes that registry.
  --start COMMAND    topic: hand a topic to the registry that this shell command starts, and take it back. That
                     registry must use the broker at $BOOTSTRAP and listen on 127.0.0.1:$PORT.
  --kind NAME        what the other registry is: confluent (default) or karapace
  --record           write the answers of --against and the topic of --start to test/compat/registry/recorded/
  --classpath PATH   also test the Java serializers and Connect converters in these jars of Confluent
`

interface Options {
  readonly against?: string
  readonly start?: string
  readonly kind: string
  readonly record: boolean
  readonly classpath?: string
}

const PARTS: Readonly<Record<string, (context: SuiteContext, options: Options) => Promise<void>>> = {
  async answers(context, { against, record, kind }) {
    const other = against === undefined ? undefined : await runScript(against.replace(/\/$/, ''), SCRIPT)
    if (other !== undefined && record) writeRecorded(`${kind}-answers`, other)
    const ottla = await withBroker({ registry: true }, broker => runScript(broker.registryUrl!, SCRIPT))
    await checkAnswers(context, ottla, readRecorded('confluent-answers'))
    if (other !== undefined) printSideBySide(ottla, other)
  },
  async topic(context, { start, record, kind }) {
    if (start !== undefined && record) await recordTopic(kind, start)
    await checkRecordedTopics(context)
    if (start !== undefined) await checkHandover(context, kind, start)
  },
  async serializers(parent, { classpath }) {
    const clients = await installClients(classpath)
    const cluster = await startCluster({ brokers: 3, registry: true, topics: topicsOf(clients) })
    const context = { ...parent, bootstrap: cluster.brokers[0]! }
    const url = cluster.nodes[1]!.registryUrl!
    try {
      await checkSerializers(context, clients, url)
      if (classpath !== undefined) await checkConverters(context, url, classpath)
    } finally {
      await cluster.close()
    }
  },
  logins: async (context, { classpath }) => checkLogins(context, await installClients(classpath)),
  async avro(context) {
    const clients = await installClients(undefined)
    await withBroker({ registry: true }, broker => checkAvroValues(context, clients, broker.registryUrl!))
  },
  async protobuf(context) {
    const clients = await installClients(undefined)
    await withBroker({ registry: true }, broker => checkProtobufValues(context, clients, broker.registryUrl!))
  },
}

/** `npm run compat -- registry`. Returns the exit status. */
export async function registryMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      against: { type: 'string' },
      start: { type: 'string' },
      kind: { type: 'string', default: 'confluent' },
      record: { type: 'boolean', default: false },
      classpath: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const parts = values.only?.split(',') ?? Object.keys(PARTS)
  for (const part of parts) assertKnown('part', part, PARTS)
  assertKnown('kind', values.kind, KINDS)
  if (values.record && (values.against ?? values.start) === undefined)
    throw new Error('--record needs --against or --start')
  const results = new PrintedResults()
  for (const part of parts) await PARTS[part]!({ bootstrap: '', prefix: '', match: '', report: results.report }, values)
  return results.end()
}

function assertKnown(what: string, name: string, known: object): void {
  if (!Object.hasOwn(known, name))
    throw new Error(`unknown ${what} ${name}; there are ${Object.keys(known).join(', ')}`)
}
