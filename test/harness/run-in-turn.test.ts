import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { scratchFolder } from '../support/system/scratch-folder.js'

for (const [title, body, message] of [
  ['an early exit fails a shared process', 'process.exit(0)', /^(.*has not ended yet.*\n)*$/],
  [
    'a file whose hook hangs is named',
    "(await import('node:test')).after(() => new Promise(() => setTimeout(process.exit, 1000)))",
    /a\.mjs has not ended yet.*Timeout/,
  ],
  [
    'an open server fails a shared process',
    "(await import('node:net')).createServer().listen(0)",
    /a\.mjs: .*TCPServerWrap/,
  ],
] as const) {
  test(title, t => {
    const cwd = scratchFolder(t)
    for (const [name, code] of Object.entries({ 'a.mjs': body, 'b.mjs': '' })) {
      writeFileSync(join(cwd, name), `import { test } from 'node:test'\ntest('t', async () => { ${code} })`)
    }
    const script = `import('${new URL('./run-in-turn.js', import.meta.url)}').then(m => m.runInTurn(['a.mjs', 'b.mjs'], 50))`
    const { status, stderr } = spawnSync(process.execPath, ['-e', script], { cwd, env: {}, encoding: 'utf8' })
    assert.match(stderr, message)
    assert.equal(status, 1)
  })
}
