import assert from 'node:assert/strict'
import { test } from 'node:test'
import { serviceArguments } from '#src/cli/local-cluster/cluster-layout.js'

test('each node adds 10 to the ports of the first one, except to any free port', () => {
  assert.deepEqual(serviceArguments({ registry: '8081', console: '[::1]:8080' }, 2), [
    '--registry=8101',
    '--console=[::1]:8100',
  ])
  assert.deepEqual(serviceArguments({ registry: '0', console: '10.0.0.1' }, 1), ['--registry=0', '--console=10.0.0.1'])
  assert.deepEqual(serviceArguments({}, 1), [])
})
