import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { runOrThrow } from '../../../harness/process.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

test('a client that raises the log level does not silence the audit log', async () => {
  const script = `
    const { createLogger } = await import('${new URL('../../../../src/cli/node/logger.js', import.meta.url)}')
    const { logger, loggers } = await createLogger('info', 'json')
    const children = ['server', 'audit'].map(component => logger.child({ component }))
    loggers.setLevel('root', 'ERROR')
    for (const child of children) child.info({}, 'line')`
  const { stdout } = await runOrThrow(process.execPath, ['--input-type=module', '-e', script])
  assert.equal(JSON.parse(stdout).component, 'audit')
})

for (const [level, expected] of Object.entries({ warn: ['audit'], fatal: ['audit'], silent: [] })) {
  test(`the level ${level} ${expected.length > 0 ? 'keeps' : 'ends'} the audit log`, async () => {
    const script = `
      const { createLogger } = await import('${new URL('../../../../src/cli/node/logger.js', import.meta.url)}')
      const { logger } = await createLogger('${level}', 'json')
      for (const component of ['server', 'audit']) logger.child({ component }).info({}, 'line')`
    const { stdout } = await runOrThrow(process.execPath, ['--input-type=module', '-e', script])
    assert.deepEqual(stdout.match(/(?<="component":")\w+/g) ?? [], expected)
  })
}

test('lines for a file are written off the event loop, and none is lost at an uncaught error', t => {
  const path = join(scratchFolder(t), 'log')
  const script = `
    const { createLogger } = await import('${new URL('../../../../src/cli/node/logger.js', import.meta.url)}')
    const { logger } = await createLogger('info', 'json')
    for (const text of ['a', 'b', 'c']) logger.info({}, text)
    console.error(process.getBuiltinModule('fs').readFileSync(${JSON.stringify(path)}, 'utf8').includes('"b"') ? 'at once' : 'later')
    throw new Error('a bug')`
  const output = openSync(path, 'a')
  const { stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { stdio: [0, output, 'pipe'] })
  closeSync(output)
  assert.match(String(stderr), /^later/)
  assert.deepEqual(
    readFileSync(path, 'utf8')
      .match(/(?<="msg":")./g)
      ?.sort(),
    ['a', 'b', 'c'],
  )
})

for (const format of ['json', 'text']) {
  test(`a line in the format ${format} escapes a client's text, wherever it is`, async () => {
    const script = `
      const { createLogger } = await import('${new URL('../../../../src/cli/node/logger.js', import.meta.url)}')
      const { logger } = await createLogger('info', '${format}')
      const id = 'a\\u202e\\u009b\\nb'
      const err = new Error(id, { cause: new Error(id) })
      logger.child({ id }).warn({ group: id, nested: { [id]: [id] }, err }, id)`
    const { stdout } = await runOrThrow(process.execPath, ['--input-type=module', '-e', script])
    assert.match(stdout, /a\\+u202e\\+u009b\\+nb/)
    assert.doesNotMatch(stdout, /[\u202e\u009b]|\n\s*b/)
  })
}
