import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { startVirtualNode } from '../../support/virtual-node.js'

test('a dynamic change of the security protocol of an open listener is refused', async t => {
  const node = await startVirtualNode(t)
  const set = async (value: string) => {
    const configs = [{ name: 'listener.security.protocol.map', configOperation: 0, value }]
    const request = { resources: [{ resourceType: 4, resourceName: '1', configs }], validateOnly: false }
    return (await node.ask(node.connect(), IncrementalAlterConfigs, 1, request)).responses[0]!
  }
  const refused = await set('PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT')
  assert.equal(refused.errorCode, ErrorCode.INVALID_REQUEST)
  assert.match(refused.errorMessage!, /Security protocol cannot be updated for existing listener .*PLAINTEXT/)
  assert.equal((await set('PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NEW:SSL')).errorCode, ErrorCode.NONE)
})
