import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readIdentity } from '#src/kafka-client/cluster-identity.js'
import { followAcls } from '#src/tools/mirror/settings-follower.js'
import { chooseSchemaLabel } from '#src/tools/mirror/source-identity.js'
import { Models } from './models.js'

/** Opens the state of an earlier release, and lets the mirror learn the traits of its source, which is like Kafka. */
async function follow() {
  const selection = { topics: ['t'], exclude: [] }
  const models = new Models('a', {}, { copiesAcls: true, selection })
  models.source.create('__consumer_offsets')
  const opened = await models.open()
  await opened.topics.sync()
  return { models, ...opened }
}

test('neither the topics nor the ACLs of a wiped source are followed', async () => {
  const { source, topics, session } = await follow()
  source.topics.clear()
  await assert.rejects(topics.sync(), /another cluster \(model with another history\) answers/)
  await assert.rejects(followAcls(session), /another cluster/)
})

test('a mirror does not start on a wiped source', async () => {
  const { models, source } = await follow()
  source.topics.clear()
  assert.match(String((await models.start(0)).ended), /this source is cluster model with another history/)
})

test('a source whose topics were created again is still followed', async () => {
  const { source, topics } = await follow()
  source.create('t')
  await assert.doesNotReject(topics.sync())
})

test('a second mirror has its own label for schemas only if its source is another cluster with the same id', async () => {
  const { models, source } = await follow()
  const job = { ...models.job, name: 'second' }
  assert.equal(await chooseSchemaLabel(job, await readIdentity(source.client)), undefined)
  assert.equal(await chooseSchemaLabel(job, { clusterId: 'other', traits: {} }), undefined)
  assert.equal(await chooseSchemaLabel(job, { clusterId: 'model', traits: { offsetsTopicId: 'new' } }), 'model/second')
})
