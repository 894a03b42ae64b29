import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exportColumns, PAYMENT_SCHEMAS } from './spreadsheets.js'

const rows = async (...args: Parameters<typeof exportColumns>) =>
  (await exportColumns(...args)).split('\n').slice(1, -1)

for (const [format, schema] of Object.entries(PAYMENT_SCHEMAS)) {
  test(`columns of ${format} have bare numbers, booleans and dates, and escaped text`, async () => {
    assert.deepEqual(await rows(schema), [
      "12.55,9007199254740993,1e-7,true,2025-01-31,'=1+1",
      "-3.25,-5,-2.5e+22,false,2025-02-01,'-5",
      '7.00,1738324800000,,true,2025-02-02,Grüße',
    ])
  })
}

test('numbers that Protobuf shows as text or as an object are numbers too', async () => {
  const schema = `syntax = "proto3"; import "confluent/type/decimal.proto";
    message A { repeated sint64 all_ids = 1; double d = 2; confluent.type.Decimal tax = 3; string s = 4; }`
  const value = '{"allIds":[-1],"d":"-Infinity","tax":{"value":-1.50,"precision":9},"s":"-Infinity"}'
  const found = await rows(schema, [value], 'value.all_ids[0],value.d,value.tax,value.s')
  assert.deepEqual(found, ["-1,-Infinity,-1.50,'-Infinity"])
})

test('a whole value that spells a number is one, but not text that only begins like a number or a date', async () => {
  const texts = ['-1+1', '+1', '007', '12e3', '2025-01-31+A1', '9007199254740993']
  assert.deepEqual(await rows(undefined, ['-3.25', ...texts], 'value'), ['-3.25', ...texts.map(text => `'${text}`)])
})
