import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { after, test } from 'node:test'
import { type CompiledScript, CompiledScripts } from '#src/cli/compiled-scripts.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { watchProcess } from '../../support/system/watched-process.js'

const bundle = resolve('dist/bundle')
const copies = scratchFolder({ after })

/** A copy of the bundle in which `change` makes something else of each cache; null removes it. */
function bundleWith(change: (cache: Buffer) => Uint8Array | null): string {
  const folder = mkdtempSync(join(copies, 'bundle-'))
  cpSync(bundle, folder, { recursive: true })
  for (const name of cachesOf(folder)) {
    const changed = change(readFileSync(join(folder, name)))
    if (changed === null) rmSync(join(folder, name))
    else writeFileSync(join(folder, name), changed)
  }
  return folder
}

const cachesOf = (folder: string) => readdirSync(folder).filter(name => name.endsWith('.cache'))

/** Loads the scripts in a new process, because bytecode is valid only with the V8 flags that it was compiled with. */
function loaded(folder: string): Pick<CompiledScript, 'isFromCache' | 'cachePath'>[] {
  const script = `
    import assert from 'node:assert/strict'
    import { CompiledScripts } from './dist/src/cli/compiled-scripts.js'
    const [folder, compiled] = [process.argv[1], []]
    const scripts = new CompiledScripts(folder, folder, script => compiled.push(script))
    assert.equal(typeof scripts.load('program.cjs').run, 'function')
    assert.equal(typeof scripts.load('library.cjs').startBroker, 'function')
    console.log(JSON.stringify(compiled, ['isFromCache', 'cachePath']))`
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', script, folder], { encoding: 'utf8' }))
}

test('scripts start from the bytecode that the build kept', () => {
  for (const { isFromCache, cachePath } of loaded(bundle)) assert.ok(isFromCache, cachePath)
})

test('without bytecode, or with bytecode that V8 did not make, scripts are compiled', () => {
  const otherVersion = (cache: Buffer) => {
    cache.writeUInt32LE(0x12345678, 4)
    return cache
  }
  for (const change of [
    () => null,
    () => new Uint8Array(0),
    () => Buffer.alloc(5000, 0x5a),
    (cache: Buffer) => cache.subarray(0, cache.length >> 1),
    otherVersion,
  ]) {
    for (const { isFromCache, cachePath } of loaded(bundleWith(change))) assert.ok(!isFromCache, cachePath)
  }
})

test('bytecode belongs to one script: that of another is not read', () => {
  const folder = bundleWith(cache => cache)
  const path = join(folder, 'broker.cjs')
  const source = readFileSync(path, 'latin1')
  // As long as before, which is all that V8 itself compares.
  const other = `// ${'0'.repeat(16)}${source.slice(19)}`
  assert.equal(other.length, source.length)
  writeFileSync(path, other)
  const isFromCache = loaded(folder).map(script => [
    basename(script.cachePath).startsWith('broker.'),
    script.isFromCache,
  ])
  for (const [isBroker, isCached] of isFromCache) assert.equal(isCached, !isBroker)
})

test('bytecode belongs to one build of Node.js: that of another is not read, although V8 would accept it', () => {
  const folder = bundleWith(cache => cache)
  const executable = join(folder, 'node')
  cpSync(process.execPath, executable)
  const script = `
    import { CompiledScripts } from './dist/src/cli/compiled-scripts.js'
    new CompiledScripts(${JSON.stringify(folder)}, '', ({ isFromCache }) => console.log(isFromCache)).load('start.cjs')`
  const usesCache = () => {
    const { stdout } = spawnSync(executable, ['--input-type=module', '-e', script], { encoding: 'utf8' })
    return [...new Set(stdout.trim().split('\n'))]
  }
  assert.deepEqual(usesCache(), ['true'], 'a copy is the same build')
  appendFileSync(executable, 'patched')
  assert.deepEqual(usesCache(), ['false'])
})

test('no script imports: functions that come from bytecode cannot', () => {
  for (const name of readdirSync(bundle).filter(file => file.endsWith('.cjs'))) {
    assert.doesNotMatch(readFileSync(join(bundle, name), 'latin1'), /\bimport\s*\(/, name)
  }
})

test('stack traces name functions and lines of the scripts, and no folder of the build', () => {
  const folder = bundleWith(cache => cache)
  const script = `require(${JSON.stringify(join(folder, 'index.cjs'))}).startBroker({ port: -1 })`
  const { stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
  const [, name = '', line = ''] =
    /at (?:async )?(?:\w+\.)?startBroker \(.*?([\w-]+\.cjs):(\d+):\d+\)/.exec(stderr) ?? []
  assert.ok(name !== '', stderr)
  assert.match(
    readFileSync(join(folder, name), 'latin1').split('\n').slice(0, Number(line)).join('\n'),
    /function startBroker\(/,
  )
  assert.ok(!stderr.includes(bundle), stderr)
  assert.ok(stderr.length < 4000, `${stderr.length} characters`)
})

test('a node that starts from the cache writes its log as text', async t => {
  const args = [join(bundle, 'main.js'), 'start', '--ephemeral', '--port', '0', '--log-format', 'text']
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const { printed, ended, output } = watchProcess(t, child)
  await printed(/INFO: listening/)
  child.kill('SIGTERM')
  assert.equal(await ended, 0, output())
})

test('loading the program does not load the modules of Node.js that a start does not need', () => {
  const script = `
    const before = process.moduleLoadList.length
    require(${JSON.stringify(join(bundle, 'start.cjs'))})
    console.log(JSON.stringify(process.moduleLoadList.slice(before)))`
  const modules: string[] = JSON.parse(spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' }).stdout)
  assert.ok(modules.includes('NativeModule v8'))
  for (const name of ['zlib', 'fs/promises', 'readline']) assert.ok(!modules.includes(`NativeModule ${name}`), name)
})

test('scripts export constants as values, and variables as getters', () => {
  const exported = Object.getOwnPropertyDescriptors(new CompiledScripts(bundle).load('broker.cjs'))
  assert.equal(typeof exported.createBroker?.value, 'function')
  assert.equal(typeof exported.startTimer?.get, 'function')
})

test('sources that were not bundled have no scripts', () => {
  assert.equal(new CompiledScripts(resolve('dist/src')).has('program.cjs'), false)
})
