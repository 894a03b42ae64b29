import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { CommittedReader } from '../committed-reader.js'
import { kafkaClasspath, mavenPackages } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopics, withoutNode } from '../three-nodes.js'
import { versions } from '../versions.js'
import { installPostgres, Postgres } from './postgres.js'
import { ConnectWorker } from './worker.js'

const CONNECTOR = 'debezium'
/** The connector works when it has copied this many more rows. */
const GOES_ON_ROWS = 100
const GO_ON_MS = 180_000

/** Inserts a row after the other until the table `finished` has a row. */
const INSERT_ROWS = `DO $$ DECLARE number int := 0; BEGIN
  WHILE NOT EXISTS (SELECT FROM finished) LOOP
    INSERT INTO letters VALUES (number, 'letter ' || number);
    COMMIT;
    number := number + 1;
    PERFORM pg_sleep(0.01);
  END LOOP;
END $$`

/** Installs PostgreSQL and Debezium's connector. Returns the class path of a worker. */
export async function installDebezium(): Promise<string> {
  await installPostgres()
  const jars = await mavenPackages('debezium', [`io.debezium:debezium-connector-postgres:${versions.debezium}`])
  return `${await kafkaClasspath()}:${jars}/*`
}

/** Copies a table of PostgreSQL into a topic, while the worker and a node are killed. */
export async function debeziumChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const { bootstrap, prefix } = context
  const classpath = await installDebezium()
  const folder = temporaryFolder(context, 'debezium')
  const topicPrefix = `${prefix}database`
  const topic = `${topicPrefix}.public.letters`
  await createTopics(cluster, [topic], 1)
  // PostgreSQL runs as another user, who may not enter the folder of this one.
  const databaseFolder = `${folder}-postgres`
  context.defer(() => rmSync(databaseFolder, { recursive: true, force: true }))
  const postgres = await Postgres.start(databaseFolder)
  context.defer(() => postgres.kill())
  const reader = new CommittedReader(bootstrap, topic)
  context.defer(() => reader.stop())
  const startWorker = () =>
    ConnectWorker.start('connect-debezium', { bootstrap, prefix: `${prefix}debezium-`, folder, classpath })
  let worker: ConnectWorker | undefined
  context.defer(() => worker?.kill())
  const goOn = async () => {
    const before = reader.lines.length
    await eventually(async () => {
      reader.assertRunning()
      assert.ok(reader.lines.length >= before + GOES_ON_ROWS, `${reader.lines.length - before} more rows`)
    }, GO_ON_MS)
  }
  await postgres.ask('CREATE TABLE letters (id int PRIMARY KEY, text text); CREATE TABLE finished ()')
  const inserted = postgres.ask(INSERT_ROWS)
  inserted.catch(() => {})
  await check(context, 'Debezium copies a table of PostgreSQL into a topic', async () => {
    worker = await startWorker()
    await worker.configure(CONNECTOR, configOf(postgres.port, topicPrefix))
    await goOn()
  })
  await check(context, 'a node is killed, and Debezium continues', () => withoutNode(cluster, 1, goOn))
  await check(context, 'the worker is killed, and a new one continues', async () => {
    await worker?.kill()
    worker = await startWorker()
    await goOn()
  })
  await check(context, 'each row is in the topic exactly once, in the order of the commits', async () => {
    await postgres.ask('INSERT INTO finished DEFAULT VALUES')
    await inserted
    const rows = Number(await postgres.ask('SELECT count(*) FROM letters'))
    await eventually(async () => assert.ok(reader.lines.length >= rows), GO_ON_MS)
    const expected = Array.from({ length: rows }, (_, id) => `{"id":${id}} {"id":${id},"text":"letter ${id}"}`)
    assert.deepEqual(reader.lines, expected)
    return `${rows} rows`
  })
}

function configOf(port: number, topicPrefix: string): Record<string, string> {
  const converter = 'org.apache.kafka.connect.json.JsonConverter'
  return {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'exactly.once.support': 'required',
    'database.hostname': '127.0.0.1',
    'database.port': String(port),
    'database.user': 'postgres',
    'database.password': 'none',
    'database.dbname': 'postgres',
    'plugin.name': 'pgoutput',
    'topic.prefix': topicPrefix,
    'table.include.list': 'public.letters',
    // Only the columns, without the state before the change and the position in the database.
    transforms: 'row',
    'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState',
    'key.converter': converter,
    'key.converter.schemas.enable': 'false',
    'value.converter': converter,
    'value.converter.schemas.enable': 'false',
  }
}
