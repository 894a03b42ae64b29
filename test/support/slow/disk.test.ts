import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { CLOUD_VOLUME, SlowDisk, whyNoSlowDisk } from './disk.js'

const skip = whyNoSlowDisk() ?? false

test('an evicted file is read from the device, at its speed, and not during a stall', { skip }, async context => {
  const disk = await SlowDisk.create(64)
  context.after(() => disk.close())
  const [file, content] = [join(disk.path, 'file'), Buffer.alloc(4 << 20, 'content')]
  writeFileSync(file, content)
  await disk.evict()
  await disk.throttle({ ...CLOUD_VOLUME, megabytesPerSecond: 25 })
  const begun = performance.now()
  assert.ok(readFileSync(file).equals(content))
  assert.ok(performance.now() - begun > 100)

  await disk.evict()
  await disk.stall()
  const before = await disk.counts()
  const reading = readFile(file)
  let during = before
  while (during.waiting === 0) during = await disk.counts()
  assert.equal(during.readBytes, before.readBytes)
  await disk.resume()
  assert.ok((await reading).equals(content))
  assert.ok((await disk.counts()).readBytes >= before.readBytes + content.length)

  writeFileSync(file, content)
  await disk.stall()
  await disk.close()
  assert.equal(existsSync(dirname(disk.path)), false)
})
