import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { freePort } from '../../../harness/ports.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../admin/run.js'

/** Runs the node of a container, creates a topic and stops the node. Resolves with the messages of its log. */
async function logOf(context: TestContext, variables: Readonly<Record<string, string>>): Promise<string[]> {
  const address = `127.0.0.1:${await freePort()}`
  const env = {
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:0',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: `PLAINTEXT://${address},CONTROLLER://localhost:0`,
    KAFKA_LOG_DIRS: scratchFolder(context),
    KAFKA_HTTP_LISTENER: '',
    ...variables,
  }
  const node = spawn(process.execPath, ['dist/bundle/main.cjs', 'docker-start'], { env })
  const ended = once(node, 'close')
  context.after(() => node.kill('SIGKILL') && ended)
  const messages: string[] = []
  createInterface({ input: node.stdout }).on('line', line => messages.push(JSON.parse(line).msg))

  await until(() => messages.some(message => message.includes('Kafka Server started')))
  await commandsFor({ bootstrapServers: address }).ok('topics create orders')
  node.kill()
  await ended
  return messages
}

test('at the level ERROR, a container logs only the ready line and the audit log', async context => {
  const [ready, ...others] = await logOf(context, { KAFKA_LOG4J_ROOT_LOGLEVEL: 'ERROR' })
  assert.match(ready!, /Transitioning from RECOVERY to RUNNING/)
  assert.deepEqual(others, ['administrative change'])
})

test('audit.log.enable=false ends the audit log', async context => {
  const messages = await logOf(context, { KAFKA_AUDIT_LOG_ENABLE: 'false' })
  assert.doesNotMatch(messages.join('\n'), /administrative change|audit\.log\.enable/)
})
