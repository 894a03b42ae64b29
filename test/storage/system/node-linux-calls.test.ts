import assert from 'node:assert/strict'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { test } from 'node:test'
import { takeFallbackNotes } from '#protocol/records/native-package.js'
import { callPackageVersions, loadLinuxCalls, requireLinuxCalls } from '#storage/system/node-linux-calls.js'

const manifestPath = new URL('../../../../package.json', import.meta.url)
const linux = { platform: 'linux', arch: 'x64', versions: {} }

test('the package is not loaded on Bun, Deno, other systems, or in a version that was not tested', () => {
  const require = (id: string) => (id.endsWith('/package.json') ? { version: '9.0.0' } : assert.fail(`loaded ${id}`))
  assert.throws(() => requireLinuxCalls(require, linux), /9\.0\.0 is not a tested version/)
  assert.throws(() => requireLinuxCalls(require, { ...linux, versions: { bun: '1' } }), /need Node\.js/)
  assert.throws(() => requireLinuxCalls(require, { ...linux, versions: { deno: '2' } }), /need Node\.js/)
  assert.throws(() => requireLinuxCalls(require, { ...linux, platform: 'darwin' }), /darwin-x64/)
  assert.throws(() => requireLinuxCalls(require, { ...linux, arch: 'ia32' }), /linux-ia32/)
})

test('package.json asks for tested versions', () => {
  const { optionalDependencies: versions } = JSON.parse(readFileSync(manifestPath, 'utf8'))
  for (const arch of ['x64', 'arm64']) assert.ok(callPackageVersions.includes(versions[`@koromix/koffi-linux-${arch}`]))
})

test('the installed package is loaded, so that sendfile is used', { skip: process.platform !== 'linux' }, () => {
  const calls = loadLinuxCalls()
  assert.deepEqual(takeFallbackNotes(), [])
  assert.equal(calls!.sendFile(-1, -1, 0, 1), -constants.errno.EBADF)
})

test('a read never writes outside its target, and errors are returned', { skip: process.platform !== 'linux' }, t => {
  const calls = loadLinuxCalls()!
  const descriptor = openSync(manifestPath, 'r')
  t.after(() => closeSync(descriptor))
  const target = Buffer.alloc(10)
  for (const [offset, length] of [
    [5, 6],
    [-1, 2],
    [0, -1],
    [Number.NaN, 1],
  ] as const) {
    assert.throws(() => calls.readNoWait(descriptor, target, offset, length, 0), RangeError)
  }
  assert.equal(calls.readNoWait(-1, target, 0, 1, 0), -9)
})

test('a kernel that reports an untouched page as cached is not asked, as under gVisor', () => {
  const load = (answer: number) => {
    const mincore = (_address: number, _length: number, pages: Uint8Array) => {
      pages.fill(answer)
      return 0
    }
    const func = (declaration: string) => (declaration.includes('mincore') ? mincore : () => 4096)
    return requireLinuxCalls(() => ({ version: callPackageVersions[0], load: () => ({ func }) }), linux)
  }
  assert.equal(load(0).pageBytes, 4096)
  assert.throws(() => load(1), /reports all pages as cached/)
})
