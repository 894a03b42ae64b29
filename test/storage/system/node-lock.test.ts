import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { noteFallback, takeFallbackNotes } from '#protocol/records/native-package.js'
import { loadFileLocks, lockFile, lockPackageVersions, requireFileLocks } from '#storage/system/node-lock.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const root = scratchFolder({ after })

/** A `require` that finds the package in this version, and counts how often its native part is loaded. */
function installed(version: string) {
  const found = { loads: 0, require: Object.assign(require, { resolve: (id: string) => `/${id}.json` }) }
  function require(id: string): unknown {
    if (id.endsWith('package.json')) return { version }
    found.loads++
    return { tryLock: () => {} }
  }
  return found
}

test('the native lock package is loaded only in tested versions', () => {
  for (const [version, isLoaded] of [
    ['1.5.1', true],
    ['1.6.0', true],
    ['1.7.0', false],
    ['2.0.0', false],
  ] as const) {
    const found = installed(version)
    const load = () => requireFileLocks(found.require)
    if (isLoaded) load()
    else assert.throws(load, new RegExp(`fs-native-extensions ${version} is not a tested version`))
    assert.equal(found.loads, isLoaded ? 1 : 0, version)
  }
})

test('package.json asks for tested versions of native packages', () => {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
  const versions = { ...manifest.dependencies, ...manifest.optionalDependencies }
  assert.ok(lockPackageVersions.includes(versions['fs-native-extensions']))
})

test('locks with and without the native package exclude each other', () => {
  const path = join(root, '.lock')
  const native = loadFileLocks()
  assert.ok(native !== null)
  for (const [first, second] of [
    [native, null],
    [null, native],
    [null, null],
  ] as const) {
    const lock = lockFile(path, first)
    assert.ok(lock !== null)
    assert.equal(lockFile(path, second), null)
    lock.release()
    const next = lockFile(path, second)
    assert.ok(next !== null)
    next.release()
  }
  assert.equal(existsSync(`${path}.owner`), false)
  // A process that was killed leaves its id behind.
  writeFileSync(`${path}.owner`, '4194305 1\n')
  const lock = lockFile(path, native)
  assert.ok(lock !== null)
  lock.release()
})

test('a fallback is noted once, in one line', () => {
  takeFallbackNotes()
  noteFallback('slower checksums', new Error("Cannot find module 'x'\nRequire stack:\n- y"))
  assert.deepEqual(takeFallbackNotes(), ["slower checksums: Cannot find module 'x'"])
  assert.deepEqual(takeFallbackNotes(), [])
})

test('a broker without native packages runs and says so once at debug level', () => {
  const start = new URL('../../../src/testing/start-broker.js', import.meta.url).href
  // A package that cannot be resolved is one that is not installed.
  const script = `
    import Module from 'node:module'
    const resolve = Module._resolveFilename
    Module._resolveFilename = function (id, ...rest) {
      if (id.startsWith('fs-native-extensions')) throw new Error('not installed: ' + id)
      return resolve.call(this, id, ...rest)
    }
    const { startBroker } = await import(${JSON.stringify(start)})
    const lines = []
    const ignore = () => {}
    const logger = { trace: ignore, debug: (_, text) => lines.push(text), info: ignore, warn: ignore, error: ignore }
    logger.child = () => logger
    for (let round = 0; round < 2; round++) await (await startBroker({ logger })).close()
    for (const line of lines) if (line.includes('not installed')) console.log(line)
  `
  const run = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8', timeout: 60_000 })
  assert.equal(run.status, 0, run.stderr)
  assert.deepEqual(run.stdout.trim().split('\n'), [
    'only processes of Ottla respect the locks of log directories: not installed: fs-native-extensions/package',
  ])
})

test('an owner file that a power failure has left empty locks nothing', () => {
  const path = join(root, 'after-power-failure')
  for (const locks of [loadFileLocks(), null]) {
    writeFileSync(`${path}.owner`, '')
    const lock = lockFile(path, locks)
    assert.ok(lock !== null)
    lock.release()
  }
})

/** Locks a new directory without the native package. */
function lockedDirectory(name: string): string {
  const directory = join(root, name)
  mkdirSync(directory)
  assert.ok(lockFile(join(directory, '.lock'), null) !== null)
  return directory
}

test('the copy of a locked directory is not locked', () => {
  const copy = join(root, 'copy')
  cpSync(lockedDirectory('my original'), copy, { recursive: true })
  assert.ok(lockFile(join(copy, '.lock'), null) !== null)
})

test('a directory stays locked behind a link, and after it was renamed', () => {
  const [directory, link, renamed] = [lockedDirectory('linked'), join(root, 'link'), join(root, 'renamed')]
  symlinkSync(directory, link)
  assert.equal(lockFile(join(link, '.lock'), null), null)
  renameSync(directory, renamed)
  assert.equal(lockFile(join(renamed, '.lock'), null), null)
})
