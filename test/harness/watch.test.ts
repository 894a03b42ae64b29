import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { eventually } from '../support/wait.js'

const HANGING = 'console.log("hangs"); setTimeout(() => {}, 120_000)'

/** Starts a loop that runs a script with this text from a subfolder of the watched folder. */
function watchScript(context: TestContext, text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-watch-'))
  const script = join(folder, 'inner', 'script.cjs')
  mkdirSync(join(folder, 'inner'))
  // Many editors save by renaming a hidden file.
  const save = (text: string) => {
    writeFileSync(join(folder, '.draft'), text)
    renameSync(join(folder, '.draft'), script)
  }
  save(text)

  const loop = 'const [, url, folder, script] = process.argv; import(url).then(m => m.runOnChanges(folder, [[script]]))'
  const child = spawn(process.execPath, ['-e', loop, new URL('./watch.js', import.meta.url).href, folder, script])
  let output = ''
  child.stdout.on('data', bytes => (output += bytes))
  // The scripts share the loop's output, so it closes only when all of them have ended too.
  const closed = once(child, 'close')
  context.after(async () => {
    child.kill()
    await closed
    rmSync(folder, { recursive: true })
  })
  return { save, child, closed, prints: (pattern: RegExp) => eventually(async () => assert.match(output, pattern)) }
}

test('a failed script runs again when an editor has replaced it', async context => {
  const { save, prints } = watchScript(context, 'process.exit(1)')
  await prints(/FAILED/)
  save('')
  await prints(/script\.cjs has changed.*Passed/s)
})

test('a change stops a script that hangs, and so does Ctrl-C', { timeout: 60_000 }, async context => {
  const { save, prints, child, closed } = watchScript(context, HANGING)
  await prints(/hangs/)
  save(HANGING)
  await prints(/has changed.*hangs/s)
  child.kill('SIGINT')
  await closed
})
