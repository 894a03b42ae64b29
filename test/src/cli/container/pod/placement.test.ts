import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findPlacement } from '#src/cli/container/pod/placement.js'
import type { ExternalSettings } from '#src/cli/container/pod/settings.js'
import { POD_SETTINGS } from '../../../../support/pod-files.js'

const ENVIRONMENT = { NODE_NAME: 'worker', NODE_IP: '10.0.0.5', POD_RACK: '' }
const NODE = '/api/v1/nodes/worker'
const SERVICE = '/api/v1/namespaces/default/services/shop-2-external'

const api = (objects: Readonly<Record<string, object>>) => async (path: string) =>
  objects[path] ?? assert.fail(`the pod has no right to read ${path}`)

async function addressOf(given: Partial<ExternalSettings>, objects = {}) {
  const defaults = { type: 'NodePort', host: '', port: 9095, firstNodePort: null, nodeAddress: 'InternalIP' } as const
  const settings = { ...POD_SETTINGS, external: { ...defaults, ...given } }
  const { external } = await findPlacement(settings, 2, ENVIRONMENT, api(objects))
  return `${external!.host}:${external!.port}`
}

test('the rack is the label of the pod, or else that of its node', async () => {
  const rackOf = async (rackLabel: string | null, POD_RACK: string, objects = {}) =>
    (await findPlacement({ ...POD_SETTINGS, rackLabel }, 2, { ...ENVIRONMENT, POD_RACK }, api(objects))).rack
  assert.equal(await rackOf('zone', 'a'), 'a')
  assert.equal(await rackOf('zone', '', { [NODE]: { metadata: { labels: { zone: 'b' } } } }), 'b')
  assert.equal(await rackOf('zone', '', { [NODE]: { metadata: {} } }), null)
  assert.equal(await rackOf(null, ''), null)
  await assert.rejects(rackOf('zone', ''), /no right/)
})

test('a missing rack is reported, unless the values ask for none or for a single node', async () => {
  const warningFor = async (settings: object, POD_RACK?: string) => {
    const read = api({ [NODE]: { metadata: {} } })
    return (await findPlacement({ ...POD_SETTINGS, ...settings }, 0, { ...ENVIRONMENT, POD_RACK }, read)).warning ?? ''
  }
  assert.match(await warningFor({}, ''), /rack\.source=node, or give --kube-version/)
  assert.match(await warningFor({ rackLabel: 'zone' }, ''), /worker has no label zone/)
  assert.equal(await warningFor({}, 'a'), '')
  assert.equal(await warningFor({}), '')
  assert.equal(await warningFor({ replicas: 1 }, ''), '')
})

test('a node port is fixed or chosen by Kubernetes, at an address of the node or at a given host', async () => {
  assert.equal(await addressOf({ firstNodePort: 30100 }), '10.0.0.5:30102')
  assert.equal(await addressOf({ firstNodePort: 30100, host: 'k{id}.example.com' }), 'k2.example.com:30102')
  assert.equal(await addressOf({}, { [SERVICE]: { spec: { ports: [{ nodePort: 31234 }] } } }), '10.0.0.5:31234')
  const outside = { firstNodePort: 30100, nodeAddress: 'ExternalIP' } as const
  const node = (type: string) => ({ [NODE]: { status: { addresses: [{ type, address: '192.0.2.1' }] } } })
  assert.equal(await addressOf(outside, node('ExternalIP')), '192.0.2.1:30102')
  await assert.rejects(addressOf(outside, node('InternalIP')), /worker has no ExternalIP/)
})

test('a load balancer has a given host, or the name or address that it gets', async () => {
  const type = 'LoadBalancer'
  const service = (ingress?: object[]) => ({ [SERVICE]: { status: { loadBalancer: { ingress } } } })
  assert.equal(await addressOf({ type, host: 'k{id}.example.com', port: 443 }), 'k2.example.com:443')
  assert.equal(await addressOf({ type }, service([{ ip: '192.0.2.2' }])), '192.0.2.2:9095')
  assert.equal(await addressOf({ type }, service([{ hostname: 'lb.example.com' }])), 'lb.example.com:9095')
  await assert.rejects(addressOf({ type }, service()), /shop-2-external has no address/)
})
