import '../fake-browser.js'
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { api, get } from '../../../web/ui/api.js'
import { hasClusterChanged, tabCluster } from '../../../web/ui/tab-cluster.js'
import { requests, takeRequest } from '../fake-browser.js'

const load = (path: string, response: object) => Promise.all([get(path), takeRequest().respond(response)])

beforeEach(() => {
  tabCluster.set({})
  hasClusterChanged.set(false)
})

test('a tab names its cluster in a change, and sends nothing after a refusal', async () => {
  await load('/api/session', { clusterName: 'staging' })
  await load('/api/cluster', { name: 'staging', id: 'a', traits: { foundedMs: 7, offsetsTopicId: null } })
  await load('/api/session', { clusterName: 'staging' })
  const refused = assert.rejects(api('DELETE', '/api/topic'), { status: 412 })
  const request = takeRequest()
  assert.equal(request.headers.get('ottla-cluster'), 'name=staging&id=a&foundedMs=7')
  await request.respond({}, 412)
  await refused
  await assert.rejects(get('/api/topics'), /Reload/)
  assert.equal(requests.size, 0)
})

for (const other of [
  { name: null, id: 'b' },
  { name: 'standby', id: 'a' },
]) {
  test(`a tab keeps its first cluster when it learns of ${JSON.stringify(other)}`, async () => {
    await load('/api/cluster', { name: null, id: 'a' })
    await load('/api/cluster', other)
    assert.deepEqual([hasClusterChanged.value, tabCluster.value], [true, { name: null, id: 'a' }])
  })
}
