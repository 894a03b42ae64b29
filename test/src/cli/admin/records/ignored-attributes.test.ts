import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroFormat } from '#src/serde/formats/avro/avro-format.js'
import { registryWith } from '../../../serde/files/topics.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const recordOf = (name: string, ...fields: object[]) => ({ type: 'record', name, fields })

test('`schemas register` and `produce` name a logicalType that is beside its type', async () => {
  const { kafka } = await registryWith({})
  const { run, ok } = commandsFor(null, {
    OTTLA_REGISTRY: kafka.registryUrl!,
    OTTLA_BOOTSTRAP_SERVER: kafka.bootstrapServers,
  })
  const field = { name: 'amount', type: 'bytes', logicalType: 'decimal', precision: 6, scale: 2 }
  const file = testFolder().file('payment.avsc', recordOf('Payment', field))
  await ok('topics create payments')
  for (const line of [`schemas register payments-value ${file}`, 'produce payments']) {
    const { status, stderr } = await run(line, { input: '{"amount":"12.50"}\n{"amount":"1.00"}\n' })
    assert.equal(status, 0, stderr)
    assert.equal(stderr.match(/Avro ignores "logicalType": "decimal" of the field Payment.amount/g)?.length, 1, line)
  }
})

test('any logicalType is found in nested records, unless the type has it too', () => {
  const date = { type: 'int', logicalType: 'date' }
  const inner = recordOf(
    'Inner',
    { name: 'at', type: ['null', 'long'], logicalType: 'timestamp-millis' },
    { name: 'next', type: ['null', 'Inner'] },
    { name: 'right', type: date },
    { name: 'twice', type: ['null', date], logicalType: 'date' },
  )
  const schema = recordOf('Outer', { name: 'items', type: { type: 'array', items: inner } })
  const warnings = avroFormat.parse(JSON.stringify(schema)).warnings!()
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /"timestamp-millis" of the field Inner.at.*plain long/)
})
