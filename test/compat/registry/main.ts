import { startCluster } from '#src/index.js'
import { part, type SuiteContext } from '../../harness/checks.js'
import { choice, type FlagValues, number, text, toggle, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { testSeed } from '../../support/random.js'
import { checkAnswers, printSideBySide } from './answers.js'
import { checkAvroValues } from './avro-values.js'
import { checkConverters } from './converters.js'
import { runScript } from './exchange.js'
import { checkProtobufValues } from './protobuf-values.js'
import { checkLiterals } from './protoc.js'
import { readRecorded, writeRecorded } from './recorded.js'
import { SCRIPT } from './script/chapters.js'
import { checkLogins, checkSerializers, installClients, topicsOf } from './serializers.js'
import { checkHandover, checkRecordedTopics, KINDS, recordTopic, withBroker } from './topic.js'

const FLAGS = {
  against: text('URL', 'answers: also run the script on this empty registry, and compare. It changes that registry.'),
  start: text('COMMAND', 'topic: hand a topic to the registry that this shell command starts, and take it back'),
  kind: choice(Object.keys(KINDS), 'what the other registry is', 'confluent'),
  record: toggle('write the answers of --against and the topic of --start to test/compat/registry/recorded/'),
  seed: number('protoc: the seed of the first random file; default: a new one'),
  files: number('protoc: the number of random files', 3),
  classpath: text('PATH', 'also test the Java serializers and Connect converters in these jars of Confluent'),
}

const PARTS: Readonly<Record<string, (context: SuiteContext, flags: FlagValues<typeof FLAGS>) => Promise<void>>> = {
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
    context.defer(() => cluster.close())
    await checkSerializers(context, clients, url)
    if (classpath !== undefined) await checkConverters(context, url, classpath)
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
  protoc: (context, { seed, files }) => checkLiterals(context, seed ?? testSeed(), files),
}

export const suite = defineSuite({
  about: `Tests the schema registry.
The registry of --start must use the broker at $BOOTSTRAP and listen on 127.0.0.1:$PORT.`,
  parts: {
    answers: "compares the answers to a script of requests with the recorded ones of Confluent's registry 8.0.0",
    topic: "serves and continues the recorded _schemas topics of Confluent's registry and Karapace 4.1.4",
    serializers: 'writes and reads all formats with the serializers for Node.js and Python',
    logins: 'does the same with users and ACLs',
    avro: "compares Ottla's codec with these serializers, for logical types, unions and references",
    protobuf: "does the same for Protobuf's well-known types and nested messages, and for JSON Schema",
    protoc: 'compares how Ottla and protoc read random literals in .proto text',
  },
  flags: FLAGS,
  async run(parent, { flags, parts }) {
    if (flags.record && (flags.against ?? flags.start) === undefined) {
      throw new UsageError('--record needs --against or --start')
    }
    for (const name of parts) await part(parent, '', context => PARTS[name]!(context, flags))
  },
})
