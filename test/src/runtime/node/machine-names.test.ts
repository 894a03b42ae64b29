import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MachineNames } from '#src/runtime/node/machine-names.js'

function machineWith(search: string, records: string[] = []) {
  const lookups: string[] = []
  const names = new MachineNames({
    hostName: () => 'Node-1',
    readResolverConfig: async () => `nameserver 10.96.0.10\nsearch ${search}\noptions ndots:5\n`,
    exists: async name => lookups.push(name) > 0 && records.includes(name),
  })
  return { names, lookups }
}

test('a machine is known by its host name, also within its search domains', async () => {
  const { names, lookups } = machineWith('corp.example lab.example.')
  assert.equal(await names.has('node-1'), true)
  assert.equal(await names.has('node-1.lab.example'), true)
  assert.equal(await names.has('node-1.site.example'), false)
  assert.equal(await names.has('other.corp.example'), false)
  assert.deepEqual(lookups, [])
})

test('a pod is known by the Services of its namespace, but not by public names that end like them', async () => {
  const records = ['registry.dev.svc.cluster.local']
  const { names, lookups } = machineWith('dev.svc.cluster.local svc.cluster.local cluster.local', records)
  assert.equal(await names.has('registry.dev'), true)
  assert.equal(await names.has('registry.dev'), true)
  assert.equal(await names.has('site.dev'), false)
  assert.equal(await names.has('site.example'), false)
  assert.deepEqual(lookups, ['registry.dev.svc.cluster.local', 'site.dev.svc.cluster.local'])
})
