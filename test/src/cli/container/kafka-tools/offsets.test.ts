import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { runTool } from '#src/cli/container/kafka-tools/run-tool.js'
import { startBroker } from '#src/index.js'
import { fillUntilRemote, storeOptions, TIERED, temporaryStore } from '../../../../support/tiered-topic.js'

test('kafka-get-offsets knows the offsets of both tiers', async () => {
  const topics = { events: { config: TIERED }, plain: { partitions: 2 } }
  await using kafka = await startBroker({ options: storeOptions(temporaryStore()), topics })
  await fillUntilRemote(kafka.bootstrapServers, 'events')
  const outputOf = async (line: string, status = 0) => {
    const [stdin, output] = [new PassThrough(), new PassThrough()]
    const words = ['--bootstrap-server', kafka.bootstrapServers, ...line.split(' ')]
    assert.equal(await runTool('kafka-get-offsets', words, { stdin, stdout: output, stderr: output }), status, line)
    return String(output.read())
  }
  assert.equal(await outputOf('--exclude-internal-topics'), 'events:0:18\nplain:0:0\nplain:1:0\n')
  assert.equal(await outputOf('--topic p.* --partitions 1,7'), 'plain:1:0\n')
  assert.equal(await outputOf('--topic events,plain --time latest-tiered'), 'events:0:11\n')
  for (const [time, offset] of Object.entries({ '-2': 0, 1: 0, 'earliest-local': 12, 'earliest-pending-upload': 12 })) {
    assert.equal(await outputOf(`--topic events --time ${time}`), `events:0:${offset}\n`, time)
  }
  assert.match(await outputOf('--time soon', 1), /one of latest, earliest/)
  assert.match(await outputOf('--topic absent', 1), /Could not match/)
})
