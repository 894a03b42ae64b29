/** Tests runs of `ottla check` that end before a client connects. The compat suite `check` covers real consumers. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { CheckOptions } from '#src/index.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'

const kafka = await startBrokerFor({ after })

const check = (script: string, options: Partial<CheckOptions> = {}) =>
  kafka.check({ command: [process.execPath, '-e', script], topic: 't', group: 'g', finished: () => [], ...options })

test('a command that ends at once is not shown, and its output cannot steer the terminal', async () => {
  const report = await check('console.error("\\x1b[2J\\x08", process.env.KAFKA_BOOTSTRAP_SERVERS); process.exit(7)')
  assert.deepEqual(new Set([report.verdict, ...report.scenarios.map(each => each.verdict)]), new Set(['not shown']))
  assert.match(report.scenarios[0]!.note, /ended with status 7 before it began to consume t/)
  assert.ok(report.text.includes(`  \\u0008 ${kafka.bootstrapServers}`), report.text)
})

test('the report does not repeat the password of a dependency', async () => {
  const options = { dependencies: ['DB'], env: { DB: 'redis://:secret@localhost' } }
  assert.equal((await check('console.log(process.env.DB)', options)).output, '<DB>\n')
})

test('a command that never connects is not shown', async () => {
  const { verdict, text } = await check('setInterval(() => {}, 1000)', { timeout: 100 })
  assert.equal(verdict, 'not shown')
  assert.match(text, /no client connected/)
})

test('a command that cannot start is refused', async () => {
  await assert.rejects(check('', { command: ['node app.js'] }), /cannot start node app\.js: no such program\. No shell/)
  await assert.rejects(check('', { cwd: '/no/such/folder' }), /cwd: .* does not exist/)
})

test('a broker runs one check at a time, and a signal ends it', async () => {
  const stop = new AbortController()
  let polls = 0
  const finished = () => {
    polls++
    return []
  }
  const running = check('setInterval(() => {}, 1000)', { signal: stop.signal, finished })
  await until(() => polls > 1)
  await assert.rejects(check(''), /another check is running/)
  stop.abort(new Error('enough'))
  await assert.rejects(running, /enough/)
})
