import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expectNoIgnoredProperties } from '#src/broker/network/security-properties.js'
import { nodeConfig } from '../../controller/support.js'
import { PLAIN_MODULE, SaslRig, saslConfig } from '../../security/sasl/support.js'

test('a JAAS file with users needs a SASL listener, but one for other programs does not', async () => {
  const { systemProperties, files, disk } = new SaslRig()
  const check = (config = nodeConfig()) => expectNoIgnoredProperties(config, systemProperties, disk)
  systemProperties.set('java.security.auth.login.config', '/jaas.conf')
  await check()
  files.set('/jaas.conf', 'Client { a.B required; };')
  await check()
  files.set('/jaas.conf', `KafkaServer { ${PLAIN_MODULE} user_alice="secret"; };`)
  await assert.rejects(check(), /no listener uses SASL/)
  await check(saslConfig({}))
})

test('an authorizer in a system property is refused', async () => {
  const properties = new Map([['authorizer.class.name', 'a.B']])
  await assert.rejects(expectNoIgnoredProperties(nodeConfig(), properties, new SaslRig().disk), /as a broker config/)
})
