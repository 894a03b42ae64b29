import assert from 'node:assert/strict'
import fs from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { NodeProbe } from '#storage/system/node-probe.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const WITH_DIRECT = { skip: fs.constants.O_DIRECT === undefined && 'this system has no O_DIRECT' }

/** Returns a probe of a file, and the descriptors that it has opened. Any file system seems to take O_DIRECT. */
function probed(t: TestContext) {
  const path = join(scratchFolder(t), 'meta.properties')
  fs.writeFileSync(path, 'version=1')
  const descriptors: number[] = []
  t.mock.method(fs, 'open', (_path: string, _flags: number, _mode: number, done: (...result: unknown[]) => void) => {
    descriptors.push(fs.openSync(path, 'r'))
    done(null, descriptors.at(-1))
  })
  const failNextRead = (code: string) =>
    t.mock.method(fs, 'read', () => assert.fail(Object.assign(new Error(code), { code })), { times: 1 })
  const expectClosed = () => {
    for (const descriptor of descriptors) assert.throws(() => fs.fstatSync(descriptor), { code: 'EBADF' })
  }
  return { probe: new NodeProbe(), path, descriptors, failNextRead, expectClosed }
}

test('probes share one descriptor until they are closed', WITH_DIRECT, async t => {
  const { probe, path, descriptors, expectClosed } = probed(t)
  await probe.run(path)
  await probe.run(path)
  assert.equal(descriptors.length, 1)
  probe.close()
  expectClosed()
})

test('a probe that is running when its directory is closed closes the file afterwards', async t => {
  const { probe, path, expectClosed } = probed(t)
  await probe.run(path)
  const running = probe.run(path)
  probe.close()
  await running
  expectClosed()
})

test('a failed probe gives up its descriptor', async t => {
  const { probe, path, failNextRead, expectClosed } = probed(t)
  failNextRead('ESTALE')
  await assert.rejects(probe.run(path), { code: 'ESTALE' })
  expectClosed()
})

test('if the file system refuses O_DIRECT, each probe opens the file', WITH_DIRECT, async t => {
  const { probe, path, descriptors, failNextRead, expectClosed } = probed(t)
  failNextRead('EINVAL')
  await probe.run(path)
  await probe.run(path)
  assert.equal(descriptors.length, 3)
  expectClosed()
})
