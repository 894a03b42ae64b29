import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join, relative } from 'node:path'
import { type TestContext, test } from 'node:test'
import { Command } from 'commander'
import { addAdminCommands } from '#src/cli/admin/commands.js'
import { writeCertificates } from '#src/cli/certificates.js'
import { Profiles } from '#src/cli/connection/profile-store.js'
import { writeDurableFile } from '#src/cli/durable-file.js'
import { startBroker } from '#src/index.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { configOf, load, put, startMs, topicId } from '../../storage/support.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { commandsFor } from './admin/run.js'

const onLinux = { skip: process.platform !== 'linux' }

/** Creates a folder, and collects the paths in it that are synced. Syncing the path `failing` fails. */
function watchedFolder(context: TestContext, failing?: string) {
  const folder = fs.realpathSync(scratchFolder(context))
  const synced: string[] = []
  const { fsyncSync } = fs
  const spy = context.mock.method(fs, 'fsyncSync', (descriptor: number) => {
    const path = relative(folder, fs.readlinkSync(`/proc/self/fd/${descriptor}`)).replace(/\.\w+\.tmp$/, '') || '.'
    if (path === failing) throw new Error('EIO: i/o error, fsync')
    if (!path.startsWith('..')) synced.push(path)
    fsyncSync(descriptor)
  })
  syncBuiltinESMExports()
  context.after(() => {
    spy.mock.restore()
    syncBuiltinESMExports()
  })
  return { folder, synced }
}

/** Runs a command whose output is redirected to the file `name`, and returns its exit status. */
async function runRedirected(line: string, folder: string, name: string): Promise<number> {
  const stdout = fs.createWriteStream('', { fd: fs.openSync(join(folder, name), 'w') })
  const stderr = fs.createWriteStream(join(folder, 'errors'))
  const host = {
    stdin: process.stdin,
    stdout,
    stderr,
    env: { OTTLA_CONFIG_DIR: folder },
    exitCode: -1,
    exit: process.exit,
  }
  const program = new Command('ottla')
  addAdminCommands(program, program.command('cluster'), host)
  await program.parseAsync(line.split(' '), { from: 'user' })
  await Promise.all([stdout, stderr].map(stream => new Promise(done => stream.close(done))))
  return host.exitCode
}

test('a file is synced, then its folder, and so are the parents of new folders', onLinux, context => {
  const { folder, synced } = watchedFolder(context)
  writeDurableFile(join(folder, 'a/b/file'), 'text')
  assert.deepEqual(synced, ['a', '.', 'a/b/file', 'a/b'])
  assert.deepEqual(fs.readdirSync(join(folder, 'a/b')), ['file'])
})

test('a link stays a link, a secret gets its mode, and a pipe is written to', onLinux, context => {
  const folder = scratchFolder(context)
  const [file, link, pipe] = ['file', 'link', 'pipe'].map(name => join(folder, name)) as [string, string, string]
  fs.writeFileSync(file, 'old')
  fs.chmodSync(file, 0o604)
  fs.symlinkSync(file, link)
  writeDurableFile(link, 'new', 'secret')
  assert.deepEqual([fs.readFileSync(file, 'utf8'), fs.statSync(file).mode & 0o777], ['new', 0o600])
  spawnSync('mkfifo', [pipe])
  const reader = fs.openSync(pipe, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
  context.after(() => fs.closeSync(reader))
  writeDurableFile(pipe, 'piped')
  assert.equal(fs.readFileSync(reader, 'utf8'), 'piped')
})

test('certificates and profiles sync their folders', onLinux, context => {
  const { folder, synced } = watchedFolder(context)
  writeCertificates({ out: join(folder, 'tls') }, Date.now())
  assert.deepEqual([synced[0], synced.at(-1)], ['.', 'tls'])
  const profiles = new Profiles({ OTTLA_CONFIG_DIR: folder })
  synced.length = 0
  profiles.write('prod', new Map())
  profiles.remove('prod')
  assert.deepEqual(synced, ['.', 'profiles/prod.properties', 'profiles', 'profiles'])
})

test('a redirected output is synced, and a group commits nothing if that fails', onLinux, async context => {
  await using kafka = await startBroker({ topics: ['orders'] })
  await kafka.produce('orders', 'tea')
  const { folder, synced } = watchedFolder(context, 'broken')
  const statusOf = (line: string, name: string) => runRedirected(`${line} -b ${kafka.bootstrapServers}`, folder, name)
  assert.equal(await statusOf('consume orders', 'plain'), 0)
  assert.deepEqual(synced, ['plain', '.'])
  assert.equal(await statusOf('consume orders --group export', 'broken'), 1)
  assert.equal(await commandsFor(kafka).ok('consume orders --group export'), 'tea\n')
})

test('an export of set-aside records is synced, and fails if its sync does', onLinux, async context => {
  const path = scratchFolder(context)
  fs.writeFileSync(join(path, 'meta.properties'), `version=1\nnode.id=1\ncluster.id=${topicId}\n`)
  const directory = openLogDirectory({ disk: nodeDisk(), path })
  load(directory, configOf())
  const log = directory.create({ topic: 'events', partition: 0, topicId, config: configOf(), nowMs: startMs })
  put(log, ['a'])
  log.truncateTo(0, { kind: 'loss', reason: 'a test', timeMs: startMs })
  directory.abandon()

  const { folder, synced } = watchedFolder(context, 'broken')
  assert.equal(await runRedirected(`set-aside export ${path}`, folder, 'export'), 0)
  assert.deepEqual(synced, ['export', '.'])
  assert.equal(await runRedirected(`set-aside export ${path}`, folder, 'broken'), 1)
})

test('a saved plan is synced with its folder', onLinux, async context => {
  await using kafka = await startBroker({ topics: ['orders'] })
  const { folder, synced } = watchedFolder(context)
  await commandsFor(kafka).ok(`cluster balance --dry-run --save-plan ${join(folder, 'plan.json')}`)
  assert.deepEqual(synced, ['plan.json', '.'])
})

for (const name of ['/dev/fd/N', '/proc/self/fd/N', 'a link']) {
  test(`${name} to a file that is open for appending keeps the file and its content`, onLinux, context => {
    const folder = scratchFolder(context)
    const [file, link] = [join(folder, 'log'), join(folder, 'link')]
    fs.writeFileSync(file, 'before\n')
    const descriptor = fs.openSync(file, 'a')
    context.after(() => fs.closeSync(descriptor))
    fs.symlinkSync(`/dev/fd/${descriptor}`, link)
    writeDurableFile(name === 'a link' ? link : name.replace('N', String(descriptor)), 'plan\n')
    fs.writeSync(descriptor, 'after\n')
    assert.equal(fs.readFileSync(file, 'utf8'), 'before\nplan\nafter\n')
  })
}

for (const path of ['/dev/stdout', 'FILE']) {
  for (const redirection of ['>', '>>']) {
    test(`writing to ${path} with ${redirection} FILE keeps the order of all output`, onLinux, context => {
      const file = join(scratchFolder(context), 'log')
      const module = import.meta.resolve('#src/cli/durable-file.js')
      const script = `import('${module}').then(one => one.writeDurableFile(process.argv[1], 'plan '))`
      const line = `{ printf 'before '; "$0" -e "$1" "$2"; printf after; } ${redirection} "$3"`
      spawnSync('sh', ['-c', line, process.execPath, script, path.replace('FILE', file), file])
      assert.equal(fs.readFileSync(file, 'utf8'), 'before plan after')
    })
  }
}

test('a file that is open only for reading is replaced', onLinux, context => {
  const file = join(scratchFolder(context), 'plan')
  fs.writeFileSync(file, 'old')
  const descriptor = fs.openSync(file, 'r')
  context.after(() => fs.closeSync(descriptor))
  writeDurableFile(file, 'new')
  assert.equal(fs.readFileSync(file, 'utf8'), 'new')
})

test('a descriptor that this process cannot write to is appended to, not replaced', onLinux, context => {
  const file = join(scratchFolder(context), 'log')
  fs.writeFileSync(file, 'before ')
  const descriptor = fs.openSync(file, 'r')
  context.after(() => fs.closeSync(descriptor))
  writeDurableFile(`/proc/${process.pid}/fd/${descriptor}`, 'plan')
  assert.equal(fs.readFileSync(descriptor, 'utf8'), 'before plan')
})

/** Runs a shell line in which `run` starts a process that writes 'plan' to each of the given paths. */
function writeInShell(line: string, folder: string): string {
  const script = `import('${import.meta.resolve('#src/cli/durable-file.js')}').then(({ writeDurableFile }) => {
    for (const path of process.argv.slice(1))
      try { writeDurableFile(path, 'plan') } catch (error) { console.log(error.message) }
  })`
  const env = { ...process.env, SCRIPT: script }
  const shell = ['-c', `run() { "$0" -e "$SCRIPT" "$@"; }; ${line}`, process.execPath]
  return spawnSync('bash', shell, { cwd: folder, env, encoding: 'utf8', timeout: 60_000 }).stdout
}

test("the runtime's own descriptors are refused", onLinux, context => {
  const paths = Array.from({ length: 14 }, (_, at) => `/dev/fd/${at + 3}`)
  assert.deepEqual(
    writeInShell(`ulimit -c 0; run ${paths.join(' ')}`, scratchFolder(context))
      .trimEnd()
      .split('\n'),
    paths.map(path => `${path} was not opened for writing when this command started`),
  )
})

for (const [name, line] of Object.entries({
  'a pipe': 'run /dev/fd/7 7>&1 | cat',
  'a process substitution': 'run >(cat)',
  'a named pipe with both ends open': 'mkfifo f; exec 6<>f 7>f 8<f; run /dev/fd/7; head -c 4 <&8',
  'a device': 'run /dev/fd/7 7>/dev/null </dev/null; printf plan',
})) {
  test(`a descriptor that the shell has passed on can be ${name}`, onLinux, context => {
    assert.equal(writeInShell(line, scratchFolder(context)), 'plan')
  })
}
