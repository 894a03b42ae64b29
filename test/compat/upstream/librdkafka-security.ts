import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { saslOptions, scramUser } from '../jaas.js'
import { AUTHORIZER, type NodeGroup } from '../node-group.js'
import type { ClientSetup } from './librdkafka-run.js'
import type { BrokerWanted } from './suite.js'

const PASSWORD = 'secret'
const node = { PLAIN: { username: 'node', password: PASSWORD, user_node: PASSWORD } }

/** The tests deny things to anonymous clients and to their own user, so the nodes log in as another user. */
export const securedBrokers: BrokerWanted = {
  nodeIds: [1, 2, 3],
  access: {
    listeners: { NODES: 'SASL_PLAINTEXT', PLAINTEXT: 'PLAINTEXT', MUTUAL: 'SSL', USERS: 'SASL_SSL', OAUTH: 'SASL_SSL' },
    scram: scramUser('tester', PASSWORD),
    clients: ['tester'],
  },
  overrides: [
    'num.partitions=4',
    'group.initial.rebalance.delay.ms=0',
    'sasl.enabled.mechanisms=PLAIN',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    'sasl.mechanism.controller.protocol=PLAIN',
    ...saslOptions('NODES', node),
    ...saslOptions('CONTROLLER', node),
    ...saslOptions('USERS', { 'SCRAM-SHA-512': {} }),
    'connections.max.reauth.ms=8000',
    // With `required`, 0097 fails with Apache Kafka: it does not expect a refusal after the handshake, as in TLS 1.3.
    'listener.name.mutual.ssl.client.auth=requested',
    AUTHORIZER,
    'allow.everyone.if.no.acl.found=true',
    'super.users=User:node',
  ],
}

/** The units that need these brokers, and the listener of each. */
export const securedUnits: Readonly<Record<string, string>> = {
  '0081_admin/do_test_CreateAcls': 'USERS',
  '0081_admin/do_test_DescribeAcls': 'USERS',
  '0081_admin/do_test_DeleteAcls': 'USERS',
  '0081_admin/do_test_DescribeConsumerGroups_with_authorized_ops': 'USERS',
  '0081_admin/do_test_UserScramCredentials': 'USERS',
  '0097_ssl_verify': 'MUTUAL',
  '0115_producer_auth': 'PLAINTEXT',
  '0119_consumer_auth': 'PLAINTEXT',
  '0126_oauthbearer_oidc': 'OAUTH',
  '0135_sasl_credentials': 'USERS',
  '0142_reauthentication': 'USERS',
}

/** Units that also run without security, but test more with it. */
export const extendedUnits: Readonly<Record<string, string>> = {
  '0081_admin/do_test_DescribeTopics': 'USERS',
  '0081_admin/do_test_DescribeCluster': 'USERS',
  '0109_auto_create_topics': 'PLAINTEXT',
}

/** Returns a function that gives the settings of the clients of a unit. */
export async function clientSetups(nodes: NodeGroup): Promise<(unit: string) => ClientSetup> {
  const provider = nodes.provider!
  const own = join(nodes.folder, 'tester')
  const sasl = ['security.protocol=SASL_SSL', `ssl.ca.location=${nodes.ca}`]
  const settings: Readonly<Record<string, readonly string[]>> = {
    PLAINTEXT: [],
    USERS: [...sasl, 'sasl.mechanism=SCRAM-SHA-512', 'sasl.username=tester', `sasl.password=${PASSWORD}`],
    OAUTH: [
      ...sasl,
      'sasl.mechanism=OAUTHBEARER',
      'sasl.oauthbearer.method=OIDC',
      'sasl.oauthbearer.client.id=tester',
      `sasl.oauthbearer.client.secret=${PASSWORD}`,
      `sasl.oauthbearer.token.endpoint.url=${provider.tokenUrl('tester', 'valid')}`,
    ],
    MUTUAL: [
      'security.protocol=SSL',
      `ssl.ca.location=${nodes.ca}`,
      `ssl.certificate.location=${own}.crt`,
      `ssl.key.location=${own}.key`,
      `ssl.key.password=${PASSWORD}`,
    ],
  }
  const env = {
    ...(await convertCertificates(own, nodes.ca)),
    VALID_OIDC_URL: provider.tokenUrl('tester', 'valid'),
    INVALID_OIDC_URL: provider.tokenUrl('tester', 'malformed'),
    EXPIRED_TOKEN_OIDC_URL: provider.tokenUrl('tester', 'expired'),
  }
  return unit => {
    const listener = securedUnits[unit] ?? extendedUnits[unit]!
    return { bootstrap: nodes.bootstrap(listener), settings: settings[listener]!, env }
  }
}

/** Writes the client's certificate in all formats that 0097 loads. Returns the variables that name the files. */
async function convertCertificates(own: string, ca: string): Promise<Record<string, string>> {
  const convert = async (from: string, to: string, ...args: string[]) => {
    await runOrThrow('openssl', [...args, '-in', from, '-out', to])
    return to
  }
  const bundle = ['pkcs12', '-export', '-inkey', `${own}.key`, '-certfile', ca, '-passout', `pass:${PASSWORD}`]
  return {
    SSL_client_auth: 'requested',
    SSL_password: PASSWORD,
    SSL_pkcs: await convert(`${own}.crt`, `${own}.p12`, ...bundle),
    SSL_pub_pem: `${own}.crt`,
    SSL_pub_der: await convert(`${own}.crt`, `${own}.crt.der`, 'x509', '-outform', 'DER'),
    SSL_priv_pem: `${own}.key`,
    SSL_priv_der: await convert(`${own}.key`, `${own}.key.der`, 'pkey', '-outform', 'DER'),
    SSL_all_cas_pem: ca,
    SSL_ca_der: await convert(ca, `${ca}.der`, 'x509', '-outform', 'DER'),
  }
}
