import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from './run.js'

const kafka = await startBrokerFor({ after })
const { ok, fails, json } = commandsFor(kafka)

const shareLevel = async () => /share.version +(\d)/.exec(await ok('features'))![1]

test('a level goes down only with consent, and up to the highest again', async () => {
  await ok('features downgrade share.version=0 --dry-run')
  await fails('features downgrade share.version=0', 2, /add --yes/)
  assert.equal(await shareLevel(), '2')
  await ok('features downgrade share.version=0 -y')
  await until(shareLevel, level => level === '0')
  assert.deepEqual(await json('features upgrade -y'), [{ feature: 'share.version', previous: 0, level: 2 }])
  await until(shareLevel, level => level === '2')
})

test('wrong names, levels and directions are refused', async () => {
  await fails('features upgrade share.version', 2, /NAME=LEVEL/)
  await fails('features upgrade shares.version=1', 1, /share\.version/)
  await fails('features upgrade share.version=99999', 1, /levels 0 to 2/)
  await fails('features upgrade share.version=1', 1, /use 'ottla features downgrade'/)
  await fails('features downgrade share.version=1 share.version=0', 2, /twice/)
  await fails('features downgrade metadata.version=7 --dry-run', 1, /INVALID_UPDATE_VERSION/)
})
