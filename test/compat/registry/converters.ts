import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { ConnectWorker } from '../connect/worker.js'
import { kafkaClasspath } from '../java.js'
import { demand } from './exchange.js'
import { SCHEMA_TYPES } from './orders.js'
import { get } from './script/step.js'
import { topicOf } from './serializers.js'

const CONVERTERS = {
  AVRO: 'avro.AvroConverter',
  JSON: 'json.JsonSchemaConverter',
  PROTOBUF: 'protobuf.ProtobufConverter',
}
const LINES = [
  'Struct{id=1,customer=Struct{name=Ada}}',
  'Struct{id=2,customer=Struct{name=Grace},note=fragile}',
  'Struct{line=hello}',
]

/** The converter for JSON Schema changes the order of the fields. */
const sortFields = (line: string) => line.slice('Struct{'.length, -1).split(',').sort().join()

/** In a worker of Kafka Connect, a sink reads what a source and the Python client wrote. Runs after checkSerializers. */
export async function checkConverters(context: SuiteContext, url: string, classpath: string): Promise<void> {
  const folder = temporaryFolder(context, 'converters')
  writeFileSync(join(folder, 'input'), 'hello\n')
  const settings = { ...context, folder, classpath: `${await kafkaClasspath()}:${classpath}` }
  const worker = await ConnectWorker.start('converters', settings)
  context.defer(() => worker.kill())
  for (const format of SCHEMA_TYPES) {
    await check(context, `Kafka Connect, ${format}: the converter writes and reads`, async () => {
      const [topic, file] = [`lines-${format}`, join(folder, format)]
      const converter = {
        'value.converter': `io.confluent.connect.${CONVERTERS[format]}`,
        'value.converter.schema.registry.url': url,
      }
      await worker.configure(`source-${format}`, {
        ...converter,
        'connector.class': 'FileStreamSource',
        file: join(folder, 'input'),
        topic,
        transforms: 'wrap',
        'transforms.wrap.type': 'org.apache.kafka.connect.transforms.HoistField$Value',
        'transforms.wrap.field': 'line',
      })
      const schema = await eventually(() => demand(url, get(`/subjects/${topic}-value/versions/1`)), 60_000)
      assert.equal(schema.schemaType, format)
      const topics = `${topic},${topicOf('python', format)}`
      await worker.configure(`sink-${format}`, { ...converter, 'connector.class': 'FileStreamSink', file, topics })
      await eventually(async () => {
        const lines = readFileSync(file, 'utf8').trim().split('\n')
        assert.deepEqual(new Set(lines.map(sortFields)), new Set(LINES.map(sortFields)))
      }, 60_000)
    })
  }
}
