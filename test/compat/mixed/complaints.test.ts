import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { complaintsOf } from './complaints.js'

const STARTED = '13:13:24.909 [main] INFO kafka.server.KafkaRaftServer - Kafka Server started'

function complaintsIn(context: TestContext, ...lines: string[]): string[] {
  const folder = scratchFolder(context)
  const logFile = join(folder, 'log')
  writeFileSync(logFile, lines.join('\n'))
  return complaintsOf({ name: 'Kafka 1', kind: 'kafka', logFile })
}

test("an error in Kafka's log is a complaint, and other entries are not", context => {
  const error = '13:13:25.018 [main] ERROR kafka.Kafka$ - Exiting Kafka due to fatal exception'
  assert.deepEqual(complaintsIn(context, STARTED, error), [`Kafka 1: ${error}`])
  assert.deepEqual(complaintsIn(context, STARTED), [])
})

test('a Kafka with a silent logger is a complaint', context => {
  const complaints = complaintsIn(context, 'SLF4J: Actual binding is of type [org.slf4j.helpers.NOPLoggerFactory]')
  assert.deepEqual(complaints, ['Kafka 1: Kafka has logged nothing, so its errors would be hidden'])
})
