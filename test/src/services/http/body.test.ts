import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { MemoryBudget } from '#src/runtime/memory-budget.js'
import { parseRecordsBody, RequestBody } from '#src/services/http/body.js'
import { isContent } from '#src/testing/controls/data/json-records.js'

const jsonOf = (text: string) => new RequestBody(Readable.from([Buffer.from(text)]), new MemoryBudget(2 ** 26)).json()
const recordsOf = (text: string) => parseRecordsBody(Buffer.from(text), isContent) as { records: unknown[] }
const list = (item: string, count: number) => `[${`${item},`.repeat(count - 1)}${item}]`

test('a body with too many values is refused before it is parsed; punctuation in strings does not count', async () => {
  await assert.rejects(jsonOf(`{"path":"C:\\\\","rows":${list('{}', 500_000)}, not JSON`), { status: 413 })
  const content = `"${'{},'.repeat(600_000)}`
  assert.ok((await jsonOf(JSON.stringify(content))) === content)
})

test("the console's largest offset reset is not too large", async () => {
  await jsonOf(`{"offsets":${list('{"topic":"a","partition":0,"previous":1,"offset":1,"lag":1}', 100_000)}}`)
})

test('a body with records has a higher limit, and the contents of records do not count', () => {
  const tooMany = list('[]', 2_000_000)
  assert.throws(() => recordsOf(`{"records":${tooMany}}`), { status: 413, message: /lists and objects/ })
  assert.equal(recordsOf(`{"records":[{"value":${tooMany}}]}`).records.length, 1)
  assert.equal(recordsOf(`{"records":${list('""', 1_000_001)}}`).records.length, 1_000_001)
})
