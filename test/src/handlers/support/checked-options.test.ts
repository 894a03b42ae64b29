import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import tls from 'node:tls'
import { ErrorCode } from '#protocol/errors.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ResourceType } from '#src/metadata/image.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { authority, connectPeer, HOSTS, LIFETIME, settingsWith } from '../../security/tls/support.js'

test('each broker checks its new key store, whether it is the active controller or not', async t => {
  const issue = (name: string) => authority.issue({ ...LIFETIME, name, hosts: HOSTS })
  const [first, renewed, other] = [issue('node'), issue('node'), issue('other')]
  const storeOf = ({ key, chain }: typeof first) => ({
    'ssl.keystore.key': key,
    'ssl.keystore.certificate.chain': chain,
  })
  const cluster = await startClusterFor(t, {
    brokers: 2,
    options: {
      'listener.security.protocol.map': 'PLAINTEXT:SSL,CONTROLLER:SSL',
      'inter.broker.listener.name': 'PLAINTEXT',
      'ssl.keystore.type': 'PEM',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': authority.certificate,
      'ssl.client.auth': 'required',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:CN=node',
      ...storeOf(first),
    },
  })
  for (const { nodeId, bootstrapServers } of cluster.nodes) {
    const port = Number(bootstrapServers.split(':')[1])
    const alter = async (user: typeof first, next: typeof first) => {
      const peer = await connectPeer(t, port, settingsWith(user))
      const configs = Object.entries(storeOf(next)).map(([name, value]) => ({
        name: `listener.name.plaintext.${name}`,
        value,
        configOperation: 0,
      }))
      const resources = [
        { resourceType: ResourceType.BROKER, resourceName: String(nodeId), configs },
        { resourceType: ResourceType.TOPIC, resourceName: 'missing', configs: [] },
      ]
      const { responses } = await peer.send(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
      assert.deepEqual(
        responses.map(({ resourceName }) => resourceName),
        [String(nodeId), 'missing'],
      )
      return responses[0]!
    }
    const served = async () => {
      const socket = tls.connect({
        host: '127.0.0.1',
        port,
        ca: authority.certificate,
        key: first.key,
        cert: first.chain,
      })
      await once(socket, 'secureConnect')
      const certificate = String(socket.getPeerX509Certificate())
      socket.destroy()
      return certificate
    }
    assert.equal((await alter(other, other)).errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    const refused = await alter(first, other)
    assert.equal(refused.errorCode, ErrorCode.INVALID_REQUEST)
    assert.match(refused.errorMessage!, /Keystore DistinguishedName does not match/)
    assert.equal(await served(), first.certificate)
    assert.equal((await alter(first, renewed)).errorCode, ErrorCode.NONE)
    assert.equal(await served(), renewed.certificate)
  }
})
