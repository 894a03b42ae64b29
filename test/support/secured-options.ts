import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { OAuthClass } from '#src/security/sasl/classes.js'

/** They log in with PLAIN and the password NAME-secret. Only admin is a super user. */
const USERS = ['admin', 'alice', 'bob', 'carol', 'nobody', 'broker']

/** Options for SASL on the listeners PLAINTEXT and CONTROLLER, and for ACLs. `nodeUser`: the login of the node. */
export function securedOptions(nodeUser = 'admin'): Record<string, string> {
  const passwords = USERS.map(user => `user_${user}="${user}-secret"`).join(' ')
  const login = `username="${nodeUser}" password="${nodeUser}-secret"`
  const plain = `org.apache.kafka.common.security.plain.PlainLoginModule required ${login} ${passwords};`
  const scram = 'org.apache.kafka.common.security.scram.ScramLoginModule required;'
  return {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.plaintext.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
    'listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.plaintext.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="admin";',
    'listener.name.plaintext.plain.sasl.jaas.config': plain,
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': scram,
    'listener.name.plaintext.scram-sha-512.sasl.jaas.config': scram,
    'listener.name.controller.plain.sasl.jaas.config': plain,
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'super.users': 'User:admin',
    'delegation.token.secret.key': 'the secret of the tokens',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  }
}
