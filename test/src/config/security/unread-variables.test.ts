import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { findUnreadSecurity } from '#src/config/security/unread-variables.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { brokerConfigFrom } from '#src/config/start.js'

type Texts = Readonly<Record<string, string>>

function unreadOf(environment: Texts, configs: Texts = {}): string[] {
  const options = singleNodeOptions(new Map(Object.entries(configs)), embeddedProfile)
  const loaded = brokerConfigFrom({ ...options, sources: { environment, readFile: () => assert.fail() } })
  assert.ok(loaded.ok)
  return findUnreadSecurity(environment, loaded)
}

test("a broker's security config that is only in a variable is found", () => {
  const environment = {
    KAFKA_AUTHORIZER_CLASS_NAME: STANDARD_AUTHORIZER,
    KAFKA_CFG_AUTHORIZER_CLASS_NAME: STANDARD_AUTHORIZER,
    KAFKA_SUPER_USERS: 'User:admin',
    KAFKA_LISTENERS: 'SASL_SSL://:9092',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
    KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG: 'x',
    KAFKA_SSL_CLIENT_AUTH: 'required',
    KAFKA_HTTP_TOKEN: 'secret',
  }
  assert.deepEqual(unreadOf(environment, { 'http.listener': '0', 'ssl.client.auth': 'none' }), Object.keys(environment))
})

test('the variables of clients and other programs, and those that ask for nothing, do not count', () => {
  const environment = {
    KAFKA_SASL_USERNAME: 'alice',
    KAFKA_SASL_MECHANISM: 'PLAIN',
    KAFKA_SASL_JAAS_CONFIG: 'x',
    KAFKA_SECURITY_PROTOCOL: 'SASL_SSL',
    KAFKA_SSL_TRUSTSTORE_LOCATION: 'x',
    KAFKA_SSL_KEYSTORE_LOCATION: 'x',
    KAFKA_SSL_ENABLED_PROTOCOLS: 'TLSv1.3',
    KAFKA_REST_SSL_CLIENT_AUTH: 'required',
    KAFKA_SSL_CLIENT_AUTH: 'none',
    KAFKA_AUTHORIZER_CLASS_NAME: '',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'INSIDE:PLAINTEXT,SSL:SSL',
    KAFKA_CONSOLE_TOKEN: 'for a console that is off',
    OTTLA_HTTP_TOKEN: 'for commands',
  }
  assert.deepEqual(unreadOf(environment, { 'http.listener': '0' }), [])
})

test('a variable that the configs repeat, or read through a provider, does not count', () => {
  const environment = {
    KAFKA_AUTHORIZER_CLASS_NAME: STANDARD_AUTHORIZER,
    KAFKA_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG: 'x',
    KAFKA_HTTP_TOKEN: 'secret',
  }
  const configs = {
    listeners: 'SASL_SSL://localhost:0',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': 'x',
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'config.providers': 'env',
    'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
    'http.listener': '0',
    'console.token': `\${env:KAFKA_HTTP_TOKEN}`,
  }
  assert.deepEqual(unreadOf(environment, configs), [])
})
