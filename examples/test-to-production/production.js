// Stands in for your production cluster: three nodes with TLS, SCRAM and ACLs, which are gone after Ctrl-C.
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { startCluster } from 'ottla'

const password = randomUUID()
const kafka = await startCluster({
  brokers: 3,
  tls: true,
  registry: true,
  users: { admin: password },
  superUsers: ['admin'],
})
writeFileSync('ca.pem', kafka.ca)
const properties = `bootstrap.servers=${kafka.bootstrapServers}
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${password}";
ssl.truststore.type=PEM
ssl.truststore.location=ca.pem
schema.registry.url=${kafka.registryUrl}
schema.registry.ssl.truststore.type=PEM
schema.registry.ssl.truststore.location=ca.pem
basic.auth.user.info=admin:${password}
`
writeFileSync('admin.properties', properties, { mode: 0o600 })
process.once('SIGINT', () => kafka.close())
console.log('Three secured nodes are running.')
