/** Runs group handlers with a coordinator that writes to a log in memory. Requests and responses are encoded. */

import assert from 'node:assert/strict'
import { encodeMessage, requestCodec, responseCodec } from '#protocol/codec.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { GroupCoordinatorOptions } from '#src/coordinator/group/group-coordinator.js'
import { joinGroup } from '#src/handlers/join-group.js'
import type { TopicLookup } from '#src/handlers/support/committed-partitions.js'
import type { Handler } from '#src/request/handler.js'
import { GROUP_CONFIG } from '../coordinator/group/test-config.js'
import { testCoordinator } from '../coordinator/group/test-coordinator.js'
import { MemoryLog, VirtualClock } from '../coordinator/support.js'
import { requestContext } from './admin-support.js'

export const TOPIC_ID = 'aaaaaaaaaaaaaaaaaaaaaA'
export const OTHER_ID = 'bbbbbbbbbbbbbbbbbbbbbA'

/** Topics t and u, with two partitions each. */
const TOPICS: TopicLookup = {
  topicIdOf: name => ({ t: TOPIC_ID, u: OTHER_ID })[name],
  topicNameOf: topicId => ({ [TOPIC_ID]: 't', [OTHER_ID]: 'u' })[topicId],
  hasPartition: (name, partition) => ['t', 'u'].includes(name) && partition >= 0 && partition < 2,
}

export const JOIN_REQUEST = {
  groupId: 'g',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 9000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.from('m') }],
}

export class GroupWorld {
  readonly clock = new VirtualClock()
  readonly groups
  readonly topics = TOPICS
  #correlationId = 0

  constructor(overrides: Partial<GroupCoordinatorOptions['config']> = {}, isLed = true) {
    const config = { ...GROUP_CONFIG, offsetMetadataBytesMax: 10, ...overrides }
    this.groups = testCoordinator({ config, partitionCount: () => 2, clock: this.clock })
    if (isLed) for (const partition of [0, 1]) this.groups.lead(partition, new MemoryLog())
  }

  /** Joins group g, and returns the member id. A static member needs version 5. */
  async join(changes: Partial<typeof JOIN_REQUEST> & { groupInstanceId?: string } = {}): Promise<string> {
    const version = 'groupInstanceId' in changes ? 5 : 0
    return (await this.ask(JoinGroup, joinGroup, version, { ...JOIN_REQUEST, ...changes })).memberId
  }

  /** Sends an encoded request and runs everything that is due. The response may come later. */
  send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    handler: Handler<never>,
    version: number,
    request: Encodable<Q>,
    services: object = {},
  ): { answer: DecodedFields<R> | null; error: unknown; readonly isAnswered: boolean } {
    const decoded = requestCodec(api, version).read(new Reader(encodeMessage(api.request, version, request)))
    const correlationId = ++this.#correlationId
    const context = requestContext({ apiVersion: version, correlationId, clientId: 'client', clientAddress: '::1' })
    const sent = {
      answer: null as DecodedFields<R> | null,
      /** The error that the handler threw. */
      error: null as unknown,
      get isAnswered() {
        return this.answer !== null
      },
    }
    const given = { groups: this.groups, topics: this.topics, ...services } as never
    void Promise.resolve(handler.handle(given, decoded, context)).then(
      answer => {
        const bytes = encodeMessage(api.response, version, answer)
        sent.answer = responseCodec(api, version).read(new Reader(bytes))
      },
      error => (sent.error = error),
    )
    return sent
  }

  /** Like `send`, but waits for the response. */
  async ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    handler: Handler<never>,
    version: number,
    request: Encodable<Q>,
    services: object = {},
  ): Promise<DecodedFields<R>> {
    const sent = this.send(api, handler, version, request, services)
    await this.clock.settle()
    if (sent.error !== null) throw sent.error
    assert(sent.answer !== null, `${api.name} ${version} is answered`)
    return sent.answer
  }
}
