/** What the last node of three serves after a lost quorum, before any other node is replaced. */

import assert from 'node:assert/strict'
import { freePort } from '../../../harness/ports.js'
import { eventually } from '../../../support/wait.js'
import { PATIENCE_MS, type Scenario } from '../site.js'

export const survivorScenario: Scenario = {
  name: 'the survivor of a lost quorum serves all records, offsets and schemas',
  async run(site) {
    // No checkpoint has the high watermark of the records, as within five seconds of any write.
    await site.install(3, {
      'replica.high.watermark.checkpoint.interval.ms': '3600000',
      'offsets.topic.num.partitions': '3',
    })
    const registry = `127.0.0.1:${await freePort()}`
    for (const { id, properties } of site.nodes) {
      properties['registry.listener'] = id === 1 ? registry : `127.0.0.1:${await freePort()}`
    }
    const schemas = (path: string, request?: RequestInit) =>
      eventually(async () => {
        const response = await fetch(`http://${registry}/subjects${path}`, request)
        assert.equal(response.status, 200, await response.clone().text())
        return response.json()
      }, PATIENCE_MS)
    await site.start()
    await site.ottla('topics create orders --partitions 3')
    const values = await site.produce('orders', 1000)
    await site.ottla('groups reset-offsets billing --topic orders --to earliest --yes')
    const headers = { 'content-type': 'application/json' }
    await schemas('/notes/versions', { method: 'POST', headers, body: JSON.stringify({ schema: '"string"' }) })
    await eventually(async () => assert.match(await site.ottla('topics describe --unhealthy'), /All part/), PATIENCE_MS)
    await site.kill()

    await site.ottla(['recover-quorum', site.node(1).file, '--lost', '2,3', '--yes'])
    await site.start(1)
    const elected = await site.attempt('cluster elect-leaders --unclean --yes')
    assert.equal(elected.code, 0, elected.stderr)
    assert.match(await site.ottla('topics describe'), /under-min-isr/)
    await site.expectRecords('orders', values)
    assert.match(await site.ottla('groups describe billing'), /lag 1000/)
    assert.deepEqual(await schemas(''), ['notes'])
    assert.match(elected.stderr, /min\.insync\.replicas for .*orders/)

    const refused = await site.attempt('produce orders --timeout 1s', { input: 'one copy\n' })
    assert.notEqual(refused.code, 0)
    const { findings } = JSON.parse((await site.attempt('doctor --json')).stdout)
    assert.match(findings.find(({ id }: { id: string }) => id === 'records-set-aside').problem, /__cluster_metadata/)
    const { problem, commands } = findings.find(({ id }: { id: string }) => id === 'under-min-isr')
    assert.match(problem, /stops consumer groups, changes of schemas/)
    for (const command of commands) await site.ottla(command.replace('ottla ', ''))
    await site.ottla('groups reset-offsets billing --topic orders --to latest --yes')
    await site.expectRecords('orders', [...values, ...(await site.produce('orders', 10, 'later'))])
  },
}
