import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadImageConfig } from '#src/cli/container/image-config.js'
import { readinessProblems } from '#src/cli/node/health-readiness.js'
import { json, type Route } from '#src/services/http/route.js'
import { startHttpServer } from '#src/services/http/server.js'
import { NODE_HEADER, nodeTagOf } from '#src/services/http/settings.js'
import { keepingLogger } from '../../../support/quiet-logger.js'

test('the check of a container takes the reasons of its own node, except a missing controller', async t => {
  let [tag, code] = ['another node', 'starting']
  const handle: Route['handle'] = () => ({
    ...json({ reasons: [{ code, message: 'why' }] }, 503),
    headers: { [NODE_HEADER]: tag },
  })
  const routes = [{ method: 'GET', path: '/readyz', handle }] as const
  const server = await startHttpServer({ host: '127.0.0.1', port: 0, routes, logger: keepingLogger() })
  t.after(server.close)
  const read = loadImageConfig({ KAFKA_HTTP_LISTENER: String(server.port) }, [])
  assert.ok(read.ok)
  const { config } = read.config.loaded
  assert.deepEqual(await readinessProblems(config), [])
  tag = nodeTagOf(config)
  assert.deepEqual(await readinessProblems(config), ['why'])
  code = 'no-controller'
  assert.deepEqual(await readinessProblems(config), [])
})
