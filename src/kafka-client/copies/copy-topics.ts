/** Creates copies, and changes their writer. See docs/internals/copies.md. */
import { randomBytes } from 'node:crypto'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { COPY_FENCE_TAG } from '#protocol/ottla/copy-fence-tag.js'
import { type CopiesResponse, WriteCopies } from '#protocol/ottla/write-copies.js'
import { batches, unique } from '../../base/lists.js'
import { OPERATIONS } from '../../config/alter.js'
import {
  COPY_WRITER_OPTION,
  type CopyWriter,
  formatCopyWriter,
  isSameWriter,
  parseCopyWriter,
} from '../../config/copy-writer.js'
import { ResourceType } from '../../metadata/image.js'
import { describeConfigs, RESOURCES_PER_REQUEST } from '../admin/configs.js'
import type { Client } from '../client.js'
import { checked, Failure, fallback, refusal, Status } from '../failure.js'

export interface NewCopy {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly options: ReadonlyMap<string, string>
}

/** The writers that one broker shows. An ordinary topic has null, and an unknown topic has no entry. */
type ShownWriters = Map<string, CopyWriter | null>

const NONCE_BYTES = 9

/** Makes the writer that follows `previous`, or the first writer of new copies. */
export function newCopyWriter(kind: CopyWriter['kind'], name: string, previous: CopyWriter | null): CopyWriter {
  return { kind, epoch: (previous?.epoch ?? 0) + 1, nonce: randomBytes(NONCE_BYTES).toString('base64url'), name }
}

/** Returns a client on the same connections, whose changes are refused unless `topic` has this writer. */
export function fencedClient(client: Client, topic: string, writer: CopyWriter): Client {
  return client.withTag(COPY_FENCE_TAG.write({ topic, writer: formatCopyWriter(writer) }))
}

/** Rejects unless all nodes support copies and the user has ALTER on the cluster. Changes nothing. */
export async function requireCopySupport(client: Client): Promise<void> {
  // This request fails with a better message if the address is that of a controller.
  await client.metadata([])
  const probe = client.toAny(WriteCopies, { markers: [], copies: { writer: '', timeoutMs: 0, writes: [] } })
  const { copies } = await probe.catch(fallback({ copies: null }, ErrorCode.UNSUPPORTED_VERSION))
  checkCopiesResponse(copies, `the cluster at ${client.address}`)
}

/** Throws a Failure if a node has ignored a WriteCopies request, or has refused it as a whole. */
export function checkCopiesResponse(response: CopiesResponse | null, subject: string): CopiesResponse {
  if (response !== null) return checked(response, subject)
  const message = `${subject} cannot take records with their offsets: it runs Apache Kafka`
  throw new Failure(message, Status.FAILED, ErrorCode.UNSUPPORTED_VERSION)
}

/** Creates a copy, unless `writer` has done so already. Resolves with the topic id when all live brokers show it. */
export function createCopy(client: Client, copy: NewCopy, writer: CopyWriter): Promise<string> {
  const { name, partitions: numPartitions, replicationFactor } = copy
  const subject = `topic '${name}'`
  const options = new Map(copy.options).set(COPY_WRITER_OPTION, formatCopyWriter(writer))
  const configs = [...options].map(([name, value]) => ({ name, value }))
  const topics = [{ name, numPartitions, replicationFactor, assignments: [], configs }]
  let topicId: string | undefined
  return client.retrying(async () => {
    const result = (await client.toAny(CreateTopics, { topics, timeoutMs: client.brokerTimeoutMs })).topics[0]!
    if (result.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) topicId = checked(result, subject).topicId
    const shown = (await readFromAllBrokers(client, [name])).map(writers => writers.get(name))
    const isTaken = shown.every(one => one !== undefined && !isSameWriter(one, writer))
    if (isTaken && result.errorCode !== ErrorCode.NONE) throw refusal(result, subject)
    if (!shown.every(one => isSameWriter(one, writer))) throw notShownYet(name)
    topicId ??= (await client.topics([name]))[0]?.id
    if (topicId === undefined) throw notShownYet(name)
    return topicId
  })
}

/** Reads the writers of topics from any broker. Leaves out ordinary and unknown topics. */
export async function readCopyWriters(client: Client, names: readonly string[]): Promise<Map<string, CopyWriter>> {
  const shown = await client.retrying(() => readShown((api, request) => client.toAny(api, request), names))
  return new Map([...shown].filter((entry): entry is [string, CopyWriter] => entry[1] !== null))
}

/**
 * Makes `writer` the writer of copies, and resolves when all live brokers show that. Rejects with PRODUCER_FENCED if
 * another writer has won or a topic is no copy, and at once with UNKNOWN_TOPIC_OR_PARTITION if a topic is deleted.
 */
export function claimCopies(client: Client, names: readonly string[], writer: CopyWriter): Promise<void> {
  return changeWriter(client, names, writer)
}

/** Turns copies into ordinary topics for good. It waits, and treats deleted topics, as `claimCopies` does. */
export function releaseCopies(client: Client, names: readonly string[]): Promise<void> {
  return changeWriter(client, names, null)
}

async function changeWriter(client: Client, names: readonly string[], writer: CopyWriter | null): Promise<void> {
  for (const some of batches(unique(names), RESOURCES_PER_REQUEST)) {
    const failure = await client.retrying(() => tryChange(client, some, writer))
    if (failure !== null) throw failure
  }
}

/**
 * Sets the option and looks whether all brokers show it. Each attempt sets it again, so that the controller tells when
 * a later writer has taken over. Resolves with a Failure that must not be retried, or with null.
 */
async function tryChange(client: Client, names: readonly string[], writer: CopyWriter | null): Promise<Failure | null> {
  const value = writer === null ? '' : formatCopyWriter(writer)
  const configs = [{ name: COPY_WRITER_OPTION, configOperation: OPERATIONS.set, value }]
  const resources = names.map(resourceName => ({ resourceType: ResourceType.TOPIC, resourceName, configs }))
  const { responses } = await client.toAny(IncrementalAlterConfigs, { resources, validateOnly: false })
  const refused = responses.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
  const failure = refused && refusal(refused, `topic '${refused.resourceName}'`)
  if (failure?.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return failure
  // A fenced client that has released the topic of its own fence is refused when it repeats the request.
  const mayBeDone = writer === null && failure?.code === ErrorCode.PRODUCER_FENCED
  if (failure !== undefined && !mayBeDone) throw failure
  const behind = (await readFromAllBrokers(client, names)).map(shown =>
    names.find(name => (writer === null ? shown.get(name) !== null : !isSameWriter(shown.get(name), writer))),
  )
  if (failure !== undefined && !behind.includes(undefined)) return failure
  for (const name of behind) if (name !== undefined) throw notShownYet(name)
  return null
}

async function readFromAllBrokers(client: Client, names: readonly string[]): Promise<ShownWriters[]> {
  const { brokers } = await client.metadata([])
  if (brokers.length === 0) throw notShownYet(names[0]!)
  return Promise.all(brokers.map(broker => readShown((api, request) => client.toAddress(broker, api, request), names)))
}

async function readShown(toAny: Client['toAny'], names: readonly string[]): Promise<ShownWriters> {
  const shown: ShownWriters = new Map()
  for await (const result of describeConfigs({ toAny }, ResourceType.TOPIC, names, [COPY_WRITER_OPTION])) {
    if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue
    const { resourceName, configs } = checked(result, `topic '${result.resourceName}'`)
    shown.set(resourceName, parseCopyWriter(configs.find(({ name }) => name === COPY_WRITER_OPTION)?.value))
  }
  return shown
}

function notShownYet(name: string): Failure {
  return new Failure(`not all brokers show the change of topic '${name}'`, Status.FAILED, ErrorCode.REQUEST_TIMED_OUT)
}
