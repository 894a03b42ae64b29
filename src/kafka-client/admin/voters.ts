/** Changes the voters of the quorum (KIP-853). */

import { ErrorCode } from '#protocol/errors.js'
import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { UpdateRaftVoter } from '#protocol/messages/update-raft-voter.js'
import { KRAFT_VERSION } from '../../metadata/supported-features.js'
import type { RaftEndpoint } from '../../metadata/voters.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { counted, nodesText } from '../../runtime/text.js'
import type { Client } from '../client.js'
import { checked, Failure, hasCode, Status } from '../failure.js'
import { toActiveController } from './controllers.js'
import {
  currentQuorum,
  LINKS_REQUEST,
  majorityOf,
  readLinks,
  votersOf,
  type WatchedMember,
  type WatchedQuorum,
} from './quorum.js'
import { electionRisks } from './stop-risks.js'

const UPGRADE = 1

/** Throws unless a majority of the proposed voters are caught up. */
export function expectMajority(voters: readonly Pick<WatchedMember, 'node' | 'isCaughtUp'>[]): void {
  if (voters.length === 0) throw new Failure('the quorum needs a voter; add another one first')
  const behind = voters.filter(({ isCaughtUp }) => !isCaughtUp).map(({ node }) => node)
  if (voters.length - behind.length >= majorityOf(voters.length)) return
  throw new Failure(
    `the quorum would have no majority: of ${counted(voters.length, 'voter')}, ${nodesText(behind)} ` +
      `${behind.length === 1 ? 'is' : 'are'} down or behind. Start such a voter, or remove it first`,
  )
}

/** Throws if a static quorum cannot become dynamic. All voters except those in `leaving` must be running. */
export function expectUpgradable(quorum: WatchedQuorum, leaving: readonly number[]): void {
  const down = votersOf(quorum).filter(({ node, isRunning }) => !isRunning && !leaving.includes(node))
  if (!quorum.isStatic || down.length === 0) return
  const names = nodesText(down.map(({ node }) => node))
  throw new Failure(`the quorum is static, and can become dynamic only while its voters run. Start or remove ${names}`)
}

/** Whether kraft.version cannot be upgraded yet. Voters report their directory ids soon after each election. */
function lacksDirectoryIds(error: unknown): boolean {
  return hasCode(error, ErrorCode.INVALID_UPDATE_VERSION) && /voters/.test((error as Error).message)
}

/** Repeats an upgrade of features until the voters have reported their directory ids. Throws if one of them is down. */
export function withDirectoryIds<T>(client: Client, upgrade: () => Promise<T>): Promise<T> {
  const waitForVoters = async (error: unknown): Promise<never> => {
    if (!lacksDirectoryIds(error)) throw error
    expectUpgradable(await currentQuorum(client), [])
    throw pending((error as Error).message)
  }
  return client.retrying(() => upgrade().catch(waitForVoters))
}

/** Upgrades kraft.version to 1, which stores the voters in the metadata log. */
export async function makeDynamic(client: Client, leaving: readonly number[]): Promise<void> {
  const featureUpdates = [{ feature: KRAFT_VERSION, maxVersionLevel: 1, upgradeType: UPGRADE }]
  const request = { featureUpdates, validateOnly: false, timeoutMs: client.brokerTimeoutMs }
  await client.retrying(async () => {
    const quorum = await currentQuorum(client)
    if (!quorum.isStatic) return
    expectUpgradable(quorum, leaving)
    const down = votersOf(quorum).filter(({ isRunning }) => !isRunning)
    try {
      const response = await client.toAny(UpdateFeatures, request)
      for (const outcome of [response, ...response.results]) checked(outcome, `the upgrade of ${KRAFT_VERSION}`)
    } catch (error) {
      if (!lacksDirectoryIds(error)) throw error
      for (const voter of down) await reportForLostVoter(client, quorum, voter)
      throw pending((error as Error).message)
    }
    if ((await currentQuorum(client)).isStatic) throw pending('the quorum is still static')
  })
}

/**
 * Reports a random directory id on behalf of a dead voter, which would otherwise block the kraft.version upgrade
 * forever. This is safe because the voter is removed next, and the live voters form a majority with or without it.
 */
async function reportForLostVoter(client: Client, quorum: WatchedQuorum, voter: WatchedMember): Promise<void> {
  const response = await toActiveController(client, quorum, UpdateRaftVoter, {
    clusterId: (await client.metadata([])).clusterId,
    currentLeaderEpoch: quorum.epoch,
    voterId: voter.node,
    voterDirectoryId: createNodeRandom().uuid(),
    listeners: voter.endpoints,
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  })
  if (response !== null && response.errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return
  throw new Failure(
    `the quorum is static, and cannot become dynamic without the directory id of node ${voter.node}. Start that node, ` +
      'with an empty disk if its own is lost. Or run this command with credentials that the controller listener of ' +
      `node ${quorum.leader} accepts, and that have CLUSTER_ACTION`,
  )
}

/** Adds an observer to the voters of a dynamic quorum. Resolves when a majority of the new voters has the change. */
export function addVoter(client: Client, node: number, directoryId: string, listeners: readonly RaftEndpoint[]) {
  return change(client, async (quorum, clusterId) => {
    const member = quorum.members.find(one => one.node === node && one.directoryId === directoryId)
    if (member?.isVoter) return
    if (!member?.isCaughtUp) throw pending(`node ${node} is not caught up`)
    expectMajority([...votersOf(quorum), member])
    const voter = { voterId: node, voterDirectoryId: directoryId, listeners }
    const response = await client.toAny(AddRaftVoter, { clusterId, timeoutMs: client.brokerTimeoutMs, ...voter })
    checked(response, `node ${node}`)
  })
}

/** Removes a voter from a dynamic quorum. If `directoryId` is given, the voter must match it. */
export function removeVoter(client: Client, node: number, directoryId?: string | null) {
  return change(client, async (quorum, clusterId) => {
    const voters = votersOf(quorum)
    const voter = voters.find(one => one.node === node && one.directoryId === (directoryId ?? one.directoryId))
    if (voter === undefined) return
    expectMajority(voters.filter(one => one !== voter))
    if (node === quorum.leader) {
      const report = readLinks(await client.toAny(DescribeQuorum, LINKS_REQUEST), quorum)
      const [risk] = electionRisks(quorum, report, [node], majorityOf(voters.length - 1))
      if (risk !== undefined) throw pending(`node ${node} leads the quorum. ${risk.message}`)
    }
    const request = { clusterId, voterId: node, voterDirectoryId: voter.directoryId! }
    checked(await client.toAny(RemoveRaftVoter, request), `node ${node}`)
  })
}

/**
 * Runs a change of the voters with retries. Each attempt reads the quorum again, because a failed attempt may have
 * taken effect before the leader timed out or resigned.
 */
function change(client: Client, attempt: (quorum: WatchedQuorum, clusterId: string | null) => Promise<void>) {
  return client.retrying(async () => {
    const { clusterId } = await client.metadata([])
    try {
      await attempt(await currentQuorum(client), clusterId)
    } catch (error) {
      const isRepeated = hasCode(error, ErrorCode.DUPLICATE_VOTER, ErrorCode.VOTER_NOT_FOUND)
      throw isRepeated ? pending((error as Error).message) : error
    }
  })
}

/** Creates a temporary failure, which makes `Client.retrying` try again. */
function pending(message: string): Failure {
  return new Failure(message, Status.FAILED, ErrorCode.REQUEST_TIMED_OUT)
}
