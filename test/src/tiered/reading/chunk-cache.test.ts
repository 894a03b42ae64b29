import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { receiveFetch, TIME, tieredSetting, timedBatch } from './support.js'

test('clients that do not take their responses keep their bytes, and do not block the cache for others', async t => {
  const setting = await tieredSetting(t, { segmentBytes: 60_000, memoryBytesMax: 8 << 20 })
  const { append, offload, dial, send, fetch, clock, reader } = setting
  for (let offset = 0; offset < 81; offset++) append(timedBatch([TIME + offset], 50_000))
  await offload()
  const stuck = Array.from({ length: 40 }, () => dial())
  for (const [offset, client] of stuck.entries()) {
    client.transport.isStuck = true
    send([[0, offset]], {}, client)
    await clock.advance(1500)
  }
  for (let offset = 40; offset < 80; offset++) assert.equal((await fetch([[0, offset]])).text, `[${offset}]`)
  await clock.advance(61_000)
  assert.ok(reader.cacheBytes > 150_000 && reader.cacheBytes < 400_000, `${reader.cacheBytes} bytes are lent`)
  for (const [offset, client] of stuck.entries()) {
    client.transport.unstick()
    const { records, offsets } = receiveFetch(client).parts[0]!
    assert.deepEqual([offsets, batch.hasValidCrc(records, 0)], [[offset], true])
  }
})
