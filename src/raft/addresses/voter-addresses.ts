import { ErrorCode } from '#protocol/errors.js'
import type { OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import type { LinkReport, LinkScope } from '#protocol/ottla/voter-links-tag.js'
import { entryOf } from '../../base/lists.js'
import { type ReplicaKey, replicaKey } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { HistoryGuard } from '../history/history-guard.js'
import type { Raft } from '../machine/raft.js'
import type { InboundResult, OutboundCall } from '../machine/raft-calls.js'
import type { RaftConfig } from '../machine/raft-config.js'
import type { RaftChannel } from '../network/channel.js'
import type { WireContext } from '../network/wire-calls.js'
import type { Ask } from '../network/wire-requests.js'
import { ADDRESS_REFUSED, AddressChecks } from './address-checks.js'
import { surveyDirectories } from './directory-survey.js'
import { LinkSurvey } from './link-survey.js'
import { type ProbeResult, probeVoter } from './voter-probe.js'
import { VoterRoutes } from './voter-routes.js'

export interface AddressParts {
  readonly config: RaftConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly channel: RaftChannel
  readonly context: WireContext
  readonly guard: HistoryGuard
  readonly raft: Raft
  /** Passes a request to the raft machine without checking its address. */
  readonly ask: Ask
}

/** Handles voter addresses for the raft driver: finds moved voters, checks new addresses and reports broken links. */
export class VoterAddresses {
  readonly routes: VoterRoutes
  readonly checks: AddressChecks
  readonly #survey: LinkSurvey
  readonly #parts: AddressParts
  /** The voters with an unanswered call. After `searchAt`, the next call also probes the voter's other addresses. */
  readonly #silences = new Map<number, { searchAt: Millis }>()

  constructor(parts: AddressParts) {
    this.#parts = parts
    const shared = { ...parts, voters: () => parts.raft.voters, probe: this.#probe }
    this.routes = new VoterRoutes(shared)
    this.#survey = new LinkSurvey({ ...shared, routes: this.routes })
    this.checks = new AddressChecks({ ...shared, survey: this.#survey })
  }

  /** Sends a raft request to a node at its listed address (`named`), or at its new address if it has moved. */
  send(nodeId: number, named: Address, call: OutboundCall, isAwaited: () => boolean): Promise<InboundResult> {
    if (nodeId < 0) return this.#sendTo(nodeId, named, call, isAwaited)
    if (call.api === 'apiVersions') return this.#examineNewVoter(call.voter, named)
    const address = this.routes.resolve(nodeId, named)
    const receiver = call.api === 'vote' || call.api === 'beginQuorumEpoch' ? call.voter : null
    const { clock, config, raft } = this.#parts
    const silence = entryOf(this.#silences, nodeId, () => ({ searchAt: clock.now() + config.requestTimeoutMs / 2 }))
    if (address !== named || silence.searchAt <= clock.now())
      void this.routes.search(receiver ?? replicaKey(nodeId), named)
    const noteFailure = (): void => {
      silence.searchAt = -Infinity
    }
    const sending = this.#sendTo(nodeId, address, call, isAwaited)
    sending.then(({ api, error }) => {
      if (api === 'updateVoter' && error === ADDRESS_REFUSED) this.checks.noteRefusal(nodeId)
      // Treat a fetch error from the leader as a failed call, because another node may have taken over its address.
      const isDoubtful = api === 'fetch' && error !== ErrorCode.NONE && nodeId === raft.leaderId
      if (isDoubtful || error === ErrorCode.INVALID_VOTER_KEY) noteFailure()
      else this.#silences.delete(nodeId)
      if (address === named && error === ErrorCode.NONE && receiver !== null) this.routes.confirm(nodeId, named)
    }, noteFailure)
    return sending
  }

  /** Tests and reports which voters can reach each other. Only the leader can report on all voters (scope 'all'). */
  async report(scope: LinkScope): Promise<LinkReport> {
    if (scope === 'all' && this.#parts.raft.role !== 'leader') return { links: [], refused: [] }
    return { links: await this.#survey.run(scope), refused: this.checks.refused }
  }

  /** Asks other voters which of their directories every local user can read. */
  surveyDirectories(ids: readonly number[]): Promise<OpenDirectory[]> {
    return surveyDirectories({ ...this.#parts, routes: this.routes, voters: () => this.#parts.raft.voters }, ids)
  }

  async #examineNewVoter(voter: ReplicaKey, address: Address): Promise<InboundResult> {
    const response = await this.#sendTo(voter.id, address, { api: 'apiVersions', voter })
    const { problem } = await this.#probe(voter, address)
    return response.api === 'apiVersions' && problem !== null ? { ...response, addressProblem: problem } : response
  }

  readonly #probe = (voter: ReplicaKey, address: Address): Promise<ProbeResult> => {
    const { nodeId, directoryId } = this.#parts.config
    return probeVoter(call => this.#sendTo(voter.id, address, call), replicaKey(nodeId, directoryId), voter)
  }

  #sendTo(nodeId: number, address: Address, call: OutboundCall, isAwaited = () => false): Promise<InboundResult> {
    return this.#parts.guard.call(nodeId, address, call, isAwaited)
  }
}
