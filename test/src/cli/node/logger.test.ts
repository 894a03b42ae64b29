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
