import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { startBroker } from '#src/index.js'
import { ResourceType } from '#src/metadata/image.js'
import { askAddress } from '../../../../support/cluster-client.js'

const RESET = 'share.auto.offset.reset'
const LOCK = 'share.record.lock.duration.ms'

test('configureGroup adds to the configs of the start, to which a reset returns', async () => {
  await using kafka = await startBroker({ groups: { workers: { config: { [RESET]: 'earliest' } } } })
  const read = async () => {
    const resources = [{ resourceType: ResourceType.GROUP, resourceName: 'workers', configurationKeys: [RESET, LOCK] }]
    const { results } = await askAddress(kafka.bootstrapServers, DescribeConfigs, { resources })
    return Object.fromEntries(results[0]!.configs.map(({ name, value }) => [name, value]))
  }
  await kafka.configureGroup('workers', { [LOCK]: '20s' })
  assert.deepEqual(await read(), { [RESET]: 'earliest', [LOCK]: '20000' })
  await kafka.reset()
  assert.deepEqual(await read(), { [RESET]: 'earliest', [LOCK]: '30000' })
  await assert.rejects(kafka.configureGroup('workers', { [LOCK]: '1h' }), /^TypeError: config: .*must be in the range/)
})

test('a start refuses invalid groups', async () => {
  const start = (workers: object) => startBroker({ groups: { workers } })
  await assert.rejects(start({ config: { 'share.auto.ofset.reset': 'earliest' } }), /unknown group config; did you/)
  await assert.rejects(start({ [RESET]: 'earliest' }), /groups.workers.share.*: unknown name; allowed: config/)
  await assert.rejects(start({ config: { [LOCK]: '1h' } }), /groups.workers.config: .*must be in the range/)
})
