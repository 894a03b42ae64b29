import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { LINK_SCOPE_TAG, type LinkScope, type VoterLink } from '#protocol/ottla/voter-links-tag.js'
import { entryOf } from '../../base/lists.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { readLinkReport } from '../../metadata/voter-links.js'
import { addressOn, type ReplicaKey } from '../../metadata/voters.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Raft } from '../machine/raft.js'
import type { RaftChannel } from '../network/channel.js'
import type { RouteParts, VoterRoutes } from './voter-routes.js'

export interface SurveyParts extends RouteParts {
  readonly raft: Pick<Raft, 'leaderId' | 'leaderAddress'>
  readonly routes: VoterRoutes
  readonly channel: RaftChannel
}

/** Probes which voters can reach each other. Concurrent requests share one run. */
export class LinkSurvey {
  readonly #parts: SurveyParts
  readonly #running = new Map<LinkScope, Promise<VoterLink[]>>()

  constructor(parts: SurveyParts) {
    this.#parts = parts
  }

  run(scope: LinkScope): Promise<VoterLink[]> {
    return entryOf(this.#running, scope, () => this.#survey(scope).finally(() => this.#running.delete(scope)))
  }

  async #survey(scope: LinkScope): Promise<VoterLink[]> {
    const { config, raft, voters } = this.#parts
    const surveys = voters().map(async ({ key, endpoints }): Promise<VoterLink[]> => {
      const named = (key.id === raft.leaderId ? raft.leaderAddress : null) ?? addressOn(endpoints, config.listenerName)
      if (key.id === config.nodeId || named === null) return []
      const { problem, found } = await this.#reach(key, named)
      const detour = problem !== null && found !== null ? addressText(found) : null
      const link = { from: config.nodeId, to: key.id, address: addressText(named), problem, detour }
      return scope === 'own' || found === null ? [link] : [link, ...(await this.#ask(key.id, found))]
    })
    return (await Promise.all(surveys)).flat()
  }

  /**
   * Probes a voter at its listed address (`named`), and tries its other addresses if that fails or is slow. Returns the
   * error at the listed address, if any, and the address that worked.
   */
  async #reach(voter: ReplicaKey, named: Address): Promise<{ problem: string | null; found: Address | null }> {
    const { config, clock, routes, probe } = this.#parts
    // Use only part of the request timeout for probing, because the leader is waiting for this node's report.
    const waitMs = 0.75 * config.requestTimeoutMs
    const deadline = clock.now() + waitMs
    let problem: string | null = `no answer within ${waitMs} ms`
    let found: Address | null = null
    const direct = probe(voter, named).then(result => {
      problem = result.problem
    })
    await pauseUntil(clock, deadline - waitMs / 2, direct)
    if (problem === null) return { problem, found: named }
    const detours = routes.alternatives(voter.id, named).map(async address => {
      if ((await probe(voter, address)).isConfirmed) found ??= address
    })
    await pauseUntil(clock, deadline, Promise.all([direct, ...detours]))
    return { problem, found: problem === null ? named : found }
  }

  #ask(nodeId: number, address: Address): Promise<readonly VoterLink[]> {
    const request = {
      topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
      ...LINK_SCOPE_TAG.write('own'),
    }
    return this.#parts.channel
      .to(nodeId, address, 'describeQuorum')
      .send(DescribeQuorum, 0, request)
      .then(
        response => readLinkReport(response).links.filter(({ from }) => from === nodeId),
        () => [],
      )
  }
}
