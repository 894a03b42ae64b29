import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { PATIENCE_MS, type Scenario, type Site } from './site.js'

export const setAsideScenarios: readonly Scenario[] = [
  {
    name: 'after an unclean election of an empty replica, all dropped records are exported and imported again',
    async run(site) {
      await startWithTopic(site)
      const values = await site.produce('orders', 1000)
      const before = await site.ottla('consume orders --json')
      await site.stop(3)
      site.node(3).wipe()
      await electThird(site)
      assert.equal(await importDropped(site), before)
      await site.expectRecords('orders', values)

      const { file, properties } = site.node(2)
      const metrics = async () => (await fetch(`http://${properties['http.listener']}/metrics`)).text()
      assert.match(await metrics(), /^ottla_set_aside_bytes\{.*kind="loss"\} [1-9]/m)
      assert.match((await site.attempt('doctor --json')).stdout, /records-set-aside[^}]*Node 2 [^}]*orders-0/)
      await site.ottla(['set-aside', 'delete', file, '--yes'])
      const isOver = async () => assert.match(await metrics(), /^ottla_set_aside_bytes\{.*kind="loss"\} 0/m)
      await eventually(isOver, PATIENCE_MS)
    },
  },
  {
    name: 'a replica with a stale high watermark keeps the records that an unclean leader lacks, and says so',
    isLong: true,
    async run(site) {
      await startWithTopic(site)
      const early = await site.produce('orders', 100, 'early')
      await site.stop(3)
      const late = await site.produce('orders', 100, 'late')
      await electThird(site)
      await site.stop(2)
      await importDropped(site)
      await site.expectRecords('orders', [...early, ...late])
    },
  },
]

/** Node 1 is the only controller, and the topic is on the two others. They never save a high watermark. */
async function startWithTopic(site: Site): Promise<void> {
  const properties = { 'min.insync.replicas': '1', 'replica.high.watermark.checkpoint.interval.ms': '3600000' }
  await site.install(3, properties, 'broker,controller')
  site.node(2).properties['http.listener'] = `127.0.0.1:${await freePort()}`
  await start(site, 1, 2, 3)
  await createTopicAt(site.node(1).address, placedTopic('orders', [[2, 3]]))
}

async function start(site: Site, ...ids: number[]): Promise<void> {
  for (const id of ids) site.node(id).flags = ['--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qg']
  await site.start(...ids)
}

/** Kills the leader, makes node 3 the leader by force, and lets the old leader return. */
async function electThird(site: Site): Promise<void> {
  await site.kill(2)
  await start(site, 3)
  const elect = async () => {
    await site.ottla('cluster elect-leaders --unclean --yes')
    assert.match(await site.ottla('topics describe orders --json'), /"leader":3/)
  }
  await eventually(elect, PATIENCE_MS, 1000)
  await start(site, 2)
  // Ask for the ISR. The leader logs no update if the metadata arrives before the controller's response.
  const hasRejoined = async () => assert.match(await site.ottla('topics describe orders --json'), /"isr":\[(3,2|2,3)\]/)
  await eventually(hasRejoined, PATIENCE_MS, 200)
}

/** Returns the export. */
async function importDropped(site: Site): Promise<string> {
  const node = site.node(2)
  const exported = await site.ottla(['set-aside', 'export', node.file, '--topic', 'orders'])
  assert.match(node.output, /orders-0 are set aside.*last copy/)
  const file = join(site.folder, 'orders.jsonl')
  writeFileSync(file, exported)
  await site.ottla(['produce', 'orders', '--file', file])
  return exported
}
