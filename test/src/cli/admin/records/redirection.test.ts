/** Runs the real program in a shell, because Node.js treats files differently from other streams. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor, numbered } from '../run.js'

const kafka = await startBroker({ topics: { t: {}, small: { config: { 'retention.bytes': 1000 } } } })
const folder = mkdtempSync(join(tmpdir(), 'ottla-redirection-'))
after(() => kafka.close().finally(() => rmSync(folder, { recursive: true })))
const { ok } = commandsFor(kafka)
await ok('produce t', { input: numbered(1000) })
const read = (name: string) => readFileSync(join(folder, name), 'utf8')

/** In the script, `ottla` runs the program, and $B names the broker. */
function shell(script: string): Promise<{ status: unknown; stderr: string }> {
  const env = { NODE: process.execPath, MAIN: resolve('dist/src/main.js'), B: `-b ${kafka.bootstrapServers}` }
  const options = { cwd: folder, env: { ...process.env, ...env, OTTLA_CONFIG_DIR: folder } }
  return new Promise(done =>
    execFile('sh', ['-c', `ottla() { "$NODE" "$MAIN" "$@"; }; ${script}`], options, (error, _stdout, stderr) =>
      done({ status: error?.code ?? 0, stderr }),
    ),
  )
}

test('a file that takes a part of the last write fails the command, and the next run appends whole records', async () => {
  const { status, stderr } = await shell('ulimit -f 1; ottla consume t -g full $B >> full.txt')
  assert.match(stderr, /cannot write to standard output/)
  assert.equal(status, 1)
  assert.equal((await shell('ottla consume t -g full $B >> full.txt')).status, 0)
  assert.equal(read('full.txt'), numbered(1000))
})

test('a short write also fails output that does not come from an admin command', async () => {
  const module = JSON.stringify(resolve('dist/src/cli/standard-files.js'))
  const script = `import(${module}).then(files => { files.reportShortWrites(); process.stdout.write("x".repeat(5000)) })`
  const { status, stderr } = await shell(`ulimit -f 1; "$NODE" -e '${script}' > other.txt`)
  assert.match(stderr, /EFBIG/)
  assert.equal(status, 1)
})

test('a closed output commits nothing, but /dev/null skips records', async () => {
  assert.match((await shell('ottla consume t -g closed $B >&-')).stderr, /keeps its offsets.*closed/)
  await shell('ottla consume t -g closed -n 2 $B > /dev/null')
  assert.equal(await ok('consume t -g closed -n 1'), '2\n')
})

test('a group that appends CSV writes one header', async () => {
  await shell('for run in 1 2; do ottla consume t -g csv -n 1 --columns value $B >> rows.csv; done')
  assert.equal(read('rows.csv'), '\ufeffvalue\n0\n1\n')
})

test('a redirected file over retention.bytes is refused as a whole', async () => {
  writeFileSync(join(folder, 'large.txt'), numbered(1000))
  const { status, stderr } = await shell('ottla produce small $B < large.txt')
  assert.match(stderr, /nothing was written.*retention.bytes=1000/)
  assert.deepEqual({ status, records: await ok('consume small') }, { status: 1, records: '' })
})

test('a redirected file is read from where an earlier command has stopped', async () => {
  writeFileSync(join(folder, 'titled.txt'), 'title\na\nb\n')
  await shell('{ read title; ottla produce small $B; } < titled.txt')
  assert.equal(await ok('consume small'), 'a\nb\n')
})
