/** Collects the input for `stop-risks.ts`, tolerating nodes that are dead, unreachable or lagging. */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { NODE_LOGINS_TAG } from '#protocol/ottla/node-logins-tag.js'
import { batches, unique } from '../../base/lists.js'
import { abridged, counted, nodesText } from '../../runtime/text.js'
import type { Client, ClusterMetadata } from '../client.js'
import { Failure, hasCode, isTemporary, refusal, Status } from '../failure.js'
import { nameOf } from '../partitions.js'
import { hiddenTopics } from './brokers.js'
import {
  LINKS_REQUEST,
  majorityOf,
  QUORUM_REQUEST,
  readLinks,
  votersOf,
  type WatchedQuorum,
  watchQuorum,
} from './quorum.js'
import { moving } from './reassignments.js'
import { BROKER_LOGINS_REQUEST, CONTROLLER_LOGINS_REQUEST, registeredBrokers } from './registrations.js'
import {
  electionRisks,
  lockoutRisks,
  partitionRisks,
  quorumRisks,
  type Risk,
  type StopPartition,
  type StopQuestion,
  unlistedVoterRisks,
} from './stop-risks.js'
import { NO_TOPICS, Survey } from './survey.js'

const TOPIC = 2
const TOPICS_PER_REQUEST = 500
/** How many brokers are asked for the quorum before it counts as unavailable. */
const ATTEMPTS_MAX = 3
const BROKER_WAIT_MS = 10_000

/** Lists the risks of stopping the nodes now. Rejects if no broker responds or the user lacks permission. */
export async function risksOfStopping(client: Client, question: StopQuestion): Promise<Risk[]> {
  const survey = new Survey(client, Math.min(client.timeoutMs, BROKER_WAIT_MS))
  const answering = await answeringBrokers(survey)
  const quorum = await quorumThrough(survey, answering, question.stopping)
  if (quorum === 'unavailable') return [noAnswer('The quorum has no leader, or no broker reaches it.')]
  const follows = (id: number) => quorum?.members.some(({ node, isCaughtUp }) => node === id && isCaughtUp) ?? true
  // The bootstrap broker may be cut off from the controller and report stale ISRs. So ask a broker that has just caught
  // up with the metadata log.
  const source = answering.find(follows)
  const metadata = source === undefined ? null : await survey.ask(source, Metadata, { ...NO_TOPICS, topics: null })
  if (source === undefined || metadata === null) return [noAnswer('No broker with current metadata responds.')]
  const serving = new Set(
    metadata.brokers.map(({ nodeId }) => nodeId).filter(id => answering.includes(id) && follows(id)),
  )
  const unknown = await unknownNodes(client, question.stopping, metadata, quorum)
  if (unknown.length > 0) {
    return [{ reason: 'unknown-node', message: `The cluster has no ${nodesText(unknown)}.`, mayPass: false }]
  }
  const running = new Set([...serving, ...(quorum?.members ?? []).flatMap(one => (one.isRunning ? one.node : []))])
  const affected = partitionsOn(metadata, question.stopping, running)
  const minIsrs = await readMinIsrs(survey, source, unique(affected.map(({ topic }) => topic)))
  const lagging = affected.some(({ catchingUp }) => catchingUp.length > 0)
  const moves = lagging ? await survey.wait(moving(client), 'The controller does not respond.') : []
  if (minIsrs === null || moves === null) return [noAnswer(survey.gaps.join(' '))]
  const adding = new Map(moves.map(move => [nameOf(move), move.adding]))
  const partitions = affected.map((one): StopPartition => {
    const catchingUp = one.catchingUp.filter(id => !adding.get(nameOf(one))?.includes(id))
    return { ...one, catchingUp, minIsr: minIsrs.byTopic.get(one.topic) ?? 1 }
  })
  const visible = new Set(metadata.topics.map(({ name }) => name!))
  const own = question.stopping.filter(id => answering.includes(id))
  const hidden = [...minIsrs.denied, ...(await hiddenTopics(survey, own, visible))]
  const voters = quorum === null ? [] : votersOf(quorum)
  const controllers = voters
    .filter(({ node, isRunning }) => isRunning && question.stopping.includes(node) && !answering.includes(node))
    .map(({ node }) => node)
  // A voter that is no super user can rejoin a running quorum, so the rolling restart that corrects it stays possible.
  const staying = voters.filter(({ node }) => !question.stopping.includes(node)).length
  const endsQuorum = staying < voters.length && staying < majorityOf(voters.length)
  const ofLeader = endsQuorum ? await survey.ask(source, DescribeQuorum, CONTROLLER_LOGINS_REQUEST) : null
  return [
    ...(await findLockouts(survey, source, own, controllers)),
    ...unlistedVoterRisks(NODE_LOGINS_TAG.read(ofLeader ?? {})),
    ...quorumRisks(voters, question),
    ...(quorum?.electionRisks ?? []),
    ...partitionRisks(partitions, serving, question, id => survey.causeOfSilence(id)),
    ...(hidden.length === 0 ? [] : [hiddenRisk(hidden)]),
    ...(own.some(id => survey.isSilent(id)) ? [noAnswer(survey.gaps.join(' '))] : []),
  ]
}

/** Asks the brokers whether they could come back. Of the `controllers`, a client reaches only the active one. */
async function findLockouts(
  survey: Survey,
  source: number,
  brokers: readonly number[],
  controllers: readonly number[],
) {
  const risks: Risk[] = []
  for (const id of brokers) {
    const response = await survey.ask(id, DescribeCluster, BROKER_LOGINS_REQUEST)
    risks.push(...lockoutRisks(id, NODE_LOGINS_TAG.read(response ?? {})))
  }
  const response = controllers.length === 0 ? null : await survey.ask(source, DescribeQuorum, CONTROLLER_LOGINS_REQUEST)
  return [...risks, ...controllers.flatMap(id => lockoutRisks(id, NODE_LOGINS_TAG.read(response ?? {})))]
}

async function answeringBrokers(survey: Survey): Promise<number[]> {
  const { brokers } = await survey.client.metadata([])
  const responses = await Promise.all(brokers.map(({ nodeId }) => survey.ask(nodeId, Metadata, NO_TOPICS)))
  return brokers.filter((_, at) => responses[at] !== null).map(({ nodeId }) => nodeId)
}

/** Watches the quorum through one of the brokers. Returns null for a cluster with ZooKeeper. */
async function quorumThrough(
  survey: Survey,
  brokers: readonly number[],
  stopping: readonly number[],
): Promise<(WatchedQuorum & { readonly electionRisks: readonly Risk[] }) | null | 'unavailable'> {
  for (const broker of brokers.slice(0, ATTEMPTS_MAX)) {
    try {
      const ask = async (request = QUORUM_REQUEST) => {
        const asking = survey.client.toBroker(broker, DescribeQuorum, request)
        const response = await survey.wait(asking, `Broker ${broker} does not reach the controller.`)
        if (response === null) throw refusal({ errorCode: ErrorCode.REQUEST_TIMED_OUT }, 'the quorum')
        return response
      }
      const quorum = await watchQuorum(ask)
      // If the leader keeps running, no election follows, so the links between the other voters need no check.
      if (!stopping.includes(quorum.leader)) return { ...quorum, electionRisks: [] }
      return { ...quorum, electionRisks: electionRisks(quorum, readLinks(await ask(LINKS_REQUEST), quorum), stopping) }
    } catch (error) {
      if (hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) return null
      if (!isTemporary(error)) throw error
    }
  }
  if (brokers.length > 0) return 'unavailable'
  throw new Failure('no broker responds at the address that it advertises', Status.UNREACHABLE)
}

async function unknownNodes(
  client: Client,
  nodes: readonly number[],
  metadata: ClusterMetadata,
  quorum: WatchedQuorum | null,
): Promise<number[]> {
  const holds = (id: number) =>
    metadata.topics.some(({ partitions }) => partitions.some(({ replicaNodes }) => replicaNodes.includes(id)))
  const others = nodes.filter(
    id => !metadata.brokers.some(({ nodeId }) => nodeId === id) && !quorum?.members.some(({ node }) => node === id),
  )
  const registered = others.length === 0 ? [] : await registeredBrokers(client)
  return others.filter(id => !registered.some(({ brokerId }) => brokerId === id) && !holds(id))
}

function partitionsOn(metadata: ClusterMetadata, nodes: readonly number[], running: ReadonlySet<number>) {
  const unfenced = new Set(metadata.brokers.map(({ nodeId }) => nodeId))
  return metadata.topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ isrNodes }) => isrNodes.some(id => nodes.includes(id)))
      .map(({ partitionIndex, leaderId, replicaNodes, isrNodes, offlineReplicas }) => ({
        topic: name!,
        partition: partitionIndex,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes,
        isr: isrNodes,
        // An offline replica on an unfenced broker has a failed disk and will not catch up. On a fenced broker, it may
        // be offline only because the broker is still starting.
        catchingUp: replicaNodes.filter(
          id => running.has(id) && !isrNodes.includes(id) && !(unfenced.has(id) && offlineReplicas.includes(id)),
        ),
      })),
  )
}

/** Reads min.insync.replicas by topic, and lists the `denied` topics. Null if the broker does not respond. */
async function readMinIsrs(survey: Survey, broker: number, topics: readonly string[]) {
  const byTopic = new Map<string, number>()
  const denied: string[] = []
  const configurationKeys = ['min.insync.replicas']
  for (const names of batches(topics, TOPICS_PER_REQUEST)) {
    const resources = names.map(resourceName => ({ resourceType: TOPIC, resourceName, configurationKeys }))
    const response = await survey.ask(broker, DescribeConfigs, { resources })
    if (response === null) return null
    for (const { resourceName, errorCode, configs } of response.results) {
      if (errorCode === ErrorCode.NONE) byTopic.set(resourceName, Number(configs[0]?.value ?? 1))
      else if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) denied.push(resourceName)
    }
  }
  return { byTopic, denied }
}

function hiddenRisk(topics: readonly string[]): Risk {
  const message =
    `This user cannot check ${counted(topics.length, 'topic')} (${abridged([...topics].sort())}). ` +
    'It needs DESCRIBE and DESCRIBE_CONFIGS on all topics.'
  return { reason: 'hidden', message, mayPass: false }
}

function noAnswer(message: string): Risk {
  return { reason: 'no-answer', message, mayPass: true }
}
