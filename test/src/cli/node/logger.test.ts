import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runOrThrow } from '../../../harness/process.js'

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
