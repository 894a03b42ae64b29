import type { TestContext } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import type { ClientCertificate } from '#src/index.js'
import type { ClientMechanism } from '#src/security/sasl/mechanism.js'
import { clientTls, peerFor } from '../cluster-client.js'

interface Client {
  readonly ca?: string
  readonly mechanism?: ClientMechanism
  readonly certificate?: ClientCertificate
}

/** The topics among `names` that the client may create. */
export async function creatableTopics(
  t: TestContext,
  address: string,
  { ca, mechanism, certificate }: Client,
  names: string[],
) {
  const identities = certificate === undefined ? [] : [{ key: certificate.key, chain: certificate.cert }]
  const tls = ca === undefined ? null : await clientTls(ca, identities)
  const peer = await peerFor(t, address, { security: { tls, mechanism: mechanism ?? null } })
  const topics = names.map(name => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
  const response = await peer.send(CreateTopics, 7, { topics, timeoutMs: 30_000, validateOnly: true })
  return response.topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name)
}
