/**
 * Each client program gets a plan as JSON in `COMPAT_PLAN`: ORDERS, the `url` of the registry, a `login` and `tasks`:
 *
 *     write    register the first two versions and produce one order with each
 *     refuse   expect that the registry refuses the third version with `status`
 *     read     consume both orders, with an empty schema cache
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { startBroker } from '#src/index.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { atEnd } from '../../support/system/at-end.js'
import { compatDirectory } from '../broker.js'
import { npmPackages, pythonPackages } from '../cache.js'
import { compileJava } from '../java.js'
import { type ClientProgram, runClientProgram } from '../suite.js'
import { copyClient } from '../suites/kafkajs.js'
import { versions } from '../versions.js'
import { ORDERS, SCHEMA_TYPES } from './orders.js'

type Clients = Readonly<Record<string, ClientProgram>>

interface Task {
  readonly name: string
  readonly action: 'write' | 'refuse' | 'read'
  readonly format: string
  readonly topic: string
  readonly status?: number
}

interface Access {
  readonly url: string
  readonly login?: { readonly username: string; readonly password: string }
}

/** `classpath`: Confluent's serializers for Java, which Maven Central does not have. */
export async function installClients(classpath: string | undefined): Promise<Clients> {
  const timeoutMs = 300_000
  const [cwd, python] = await Promise.all([
    npmPackages('serializers', {
      kafkajs: versions.kafkajs,
      '@kafkajs/confluent-schema-registry': versions.kafkajsRegistry,
      '@confluentinc/schemaregistry': versions.confluentRegistry,
    }),
    pythonPackages('serializers', { 'confluent-kafka[avro,json,protobuf]': versions.confluentKafka }),
  ])
  copyClient('serializers', cwd)
  const node = { command: process.execPath, args: ['main.mjs'], cwd, timeoutMs }
  const script = join(compatDirectory, 'clients', 'confluent', 'serializers.py')
  const clients = { kafkajs: node, confluentinc: node, python: { command: python, args: ['-B', script], timeoutMs } }
  if (classpath === undefined) return clients
  const classes = await compileJava('serializers', [join(compatDirectory, 'registry', 'Serializers.java')], classpath)
  return {
    ...clients,
    java: { command: 'java', args: ['-XX:TieredStopAtLevel=1', '-cp', classes, 'Serializers'], timeoutMs },
  }
}

export const topicOf = (writer: string, format: string) => `orders-${writer}-${format}`

export const topicsOf = (clients: Clients) =>
  Object.keys(clients).flatMap(client => SCHEMA_TYPES.map(format => topicOf(client, format)))

function tasksFor(writer: string, action: Task['action'], name: string, more = {}): Task[] {
  return SCHEMA_TYPES.map(format => ({
    name: `${format}: ${name}`,
    action,
    format,
    topic: topicOf(writer, format),
    ...more,
  }))
}

async function runTasks(
  context: SuiteContext,
  clients: Clients,
  access: Access,
  tasksOf: (client: string) => Task[],
): Promise<void> {
  await Promise.all(
    Object.entries(clients).map(([client, program]) => {
      const tasks = tasksOf(client).map(task => ({ ...task, name: `${client}, ${task.name}` }))
      const env = { COMPAT_PLAN: JSON.stringify({ ...ORDERS, ...access, client, tasks }) }
      return runClientProgram(`serializers-${client}`, context, { ...program, env })
    }),
  )
}

/** Each client writes each format, and reads what all clients wrote. */
export async function checkSerializers(context: SuiteContext, clients: Clients, url: string): Promise<void> {
  await runTasks(context, clients, { url }, client => [
    ...tasksFor(client, 'write', 'writes two versions with a reference'),
    ...tasksFor(client, 'refuse', 'cannot register an incompatible version', { status: 409 }),
  ])
  await runTasks(context, clients, { url }, client =>
    Object.keys(clients).flatMap(writer =>
      tasksFor(writer, 'read', `reads what ${writer} wrote`).filter(
        // The kafkajs serializer writes Protobuf without message indexes, which Confluent's deserializers need.
        ({ format }) => format !== 'PROTOBUF' || writer !== 'kafkajs' || client === writer,
      ),
    ),
  )
  await check(context, 'ottla consume reads what all clients wrote', async () => {
    const { ok } = commandsFor({ bootstrapServers: context.bootstrap })
    for (const topic of topicsOf(clients)) {
      const csv = await ok(`consume ${topic} --registry ${url} --columns value.id,value.customer.name`)
      assert.deepEqual(csv.split('\n').slice(1, -1).sort(), ['1,Ada', '2,Grace'], topic)
    }
  })
}

/** The same users and ACLs apply to the topics and to their subjects. */
export async function checkLogins(parent: SuiteContext, clients: Clients): Promise<void> {
  const broker = await startBroker({
    registry: true,
    topics: topicsOf(clients),
    users: { writer: 'writer-secret', reader: 'reader-secret' },
    acls: [
      { user: 'writer', allow: 'write', topic: 'orders-*' },
      { user: 'writer', allow: 'write', topic: 'customer.proto' },
      { user: 'reader', allow: 'read', topic: 'orders-*' },
      { user: 'reader', allow: 'read', group: '*' },
    ],
  })
  const context = { ...parent, bootstrap: broker.bootstrapServers }
  const as = (username: string, password = `${username}-secret`) => ({
    url: broker.registryUrl!,
    login: { username, password },
  })
  await using _broker = atEnd(() => broker.close())
  await runTasks(context, clients, as('writer'), client => tasksFor(client, 'write', 'writes with a login'))
  await runTasks(context, clients, as('reader'), client => [
    ...tasksFor(client, 'read', 'reads with a login'),
    ...tasksFor(client, 'refuse', 'cannot register without the permission', { status: 403 }),
  ])
  await runTasks(context, clients, as('writer', 'wrong'), client =>
    tasksFor(client, 'refuse', 'cannot register with a wrong password', { status: 401 }).slice(0, 1),
  )
}
