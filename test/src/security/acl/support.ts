/** A node with SASL and an authorizer in this process, and clients that log in to it. */
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { type Api, type DecodedFields, type Fields, inRange } from '#protocol/schema.js'
import { Peer } from '#src/peers/peer.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { type Creation, filterOf } from '../../../support/acls.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { securedOptions } from '../../../support/secured-options.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'

/** Sends a request. Missing fields have their defaults, and those of other versions are left out. */
export type Ask = <Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  version: number,
  request: object,
) => Promise<DecodedFields<R>>

export async function startSecured(t: TestContext, options: Readonly<Record<string, string>> = {}) {
  const logger = keepingLogger()
  const cluster = await startClusterFor(t, { brokers: 1, logger, options: { ...securedOptions(), ...options } })
  const logIn = async (user: string, address = cluster.nodes[0]!.bootstrapServers): Promise<Ask> => {
    const [host = '', port] = address.split(':')
    const place = { host, port: Number(port), clientId: user, connectTimeoutMs: 30_000, requestTimeoutMs: 60_000 }
    const peer = await Peer.connect(createNodeNetwork(), createNodeClock(), place)
    t.after(() => peer.close())
    await peer.send(SaslHandshake, 1, { mechanism: 'PLAIN' })
    const login = await peer.send(SaslAuthenticate, 1, { authBytes: Buffer.from(`\0${user}\0${user}-secret`) })
    assert.deepEqual(errorsOf(login), [])
    return (api, version, request) => peer.send(api, version, ofVersion(api.request.fields, version, request) as never)
  }
  const admin = await logIn('admin')
  return {
    cluster,
    logger,
    logIn,
    admin,
    grant: async (...creations: Creation[]) =>
      assert.deepEqual(errorsOf(await admin(CreateAcls, 3, { creations })), []),
    revoke: async (acl: Creation) =>
      assert.deepEqual(errorsOf(await admin(DeleteAcls, 3, { filters: [filterOf(acl)] })), []),
    createTopic: async (name: string, replicationFactor = 1) => {
      const created = await admin(CreateTopics, 7, { topics: [{ name, numPartitions: 1, replicationFactor }] })
      assert.deepEqual(errorsOf(created), [])
      return { name, topicId: created.topics[0]!.topicId }
    },
  }
}

function ofVersion(fields: Fields, version: number, value: object): object {
  const entries = Object.entries(value).flatMap(([name, given]) => {
    const { versions, element } = fields[name]!.spec
    if (!inRange(versions, version)) return []
    const isStructs = Array.isArray(given) && element?.fields != null
    return [[name, isStructs ? given.map(item => ofVersion(element.fields!, version, item)) : given]]
  })
  return Object.fromEntries(entries)
}

/** The names of the different errors anywhere in a response. */
export function errorsOf(response: unknown): string[] {
  const codes = [...JSON.stringify(response).matchAll(/rrorCode":(-?[1-9]\d*)/g)]
  return [...new Set(codes.map(([, code]) => errorName(Number(code))))]
}
