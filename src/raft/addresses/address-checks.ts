import { ErrorCode } from '#protocol/errors.js'
import type { RefusedAddress } from '#protocol/ottla/voter-links-tag.js'
import { addressOn, endpointsOf, isVoter, kraftVersions, replicaKey, sameAddress } from '../../metadata/voters.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Millis } from '../../runtime/ports.js'
import type { Raft } from '../machine/raft.js'
import type { UpdateVoterCall } from '../machine/raft-calls.js'
import type { Ask, ResultWithBytes } from '../network/wire-requests.js'
import type { LinkSurvey } from './link-survey.js'
import type { RouteParts } from './voter-routes.js'

/** The error for a rejected voter address. A Kafka voter retries on this error, but would exit on INVALID_REQUEST. */
export const ADDRESS_REFUSED = ErrorCode.NETWORK_EXCEPTION

/** The shortest time between two warnings about one address. */
const REPEAT_MS: Millis = 60_000
/** How long an address check's result is cached, in fetch timeouts. It must last until the voter retries, after two. */
const KEPT_FETCH_TIMEOUTS = 3

export interface CheckParts extends RouteParts {
  readonly raft: Pick<Raft, 'epoch' | 'isLeaderOf' | 'kraftVersion' | 'leaderId'>
  readonly survey: LinkSurvey
  /** Passes a request to the raft machine without checking its address. */
  readonly ask: Ask
}

interface Check {
  readonly address: Address
  running: Promise<void> | null
  result: { readonly problem: string | null; readonly expiresAt: Millis } | null
}

/** Verifies that a voter responds at its new address before the leader stores that address. */
export class AddressChecks {
  readonly #parts: CheckParts
  /** The last check and the last warning, by the id of the voter. */
  readonly #checks = new Map<number, Check>()
  readonly #warnings = new Map<number, { readonly address: Address; readonly at: Millis }>()
  #ownUpdateAt: Millis = 0
  /** The last epoch in which this node, as the leader, has accepted its own address. */
  #ownUpdateEpoch = -1

  constructor(parts: CheckParts) {
    this.#parts = parts
  }

  /** The advertised addresses that failed their last check. */
  get refused(): RefusedAddress[] {
    return [...this.#checks].flatMap(([voter, check]) => {
      const problem = this.#currentResult(check)?.problem ?? null
      return problem === null ? [] : [{ voter, address: addressText(check.address), problem }]
    })
  }

  /** Answers UpdateRaftVoter. */
  async update(call: UpdateVoterCall): Promise<ResultWithBytes> {
    const { config, clock, raft, voters, ask } = this.#parts
    const address = this.#newAddress(call)
    if (address === null) return ask(call)
    const known = this.#checks.get(call.voter.id)
    const check =
      known !== undefined && sameAddress(known.address, address) ? known : { address, running: null, result: null }
    this.#checks.set(call.voter.id, check)
    check.running ??= this.#run(call, check)
    // Wait only briefly, because the voter cannot fetch meanwhile. If the check is slow, a retry gets its result.
    await pauseUntil(clock, clock.now() + config.fetchTimeoutMs / 4, check.running)
    const result = this.#currentResult(check)
    if (result?.problem === null || !raft.isLeaderOf(call.epoch)) return ask(call)
    // The new address is not verified. With static voters, still apply the update, but with the old address: a later
    // kraft.version upgrade needs the directory id that the update carries.
    if (raft.kraftVersion === 0) await ask({ ...call, endpoints: endpointsOf(voters(), call.voter.id) })
    const error = result === null ? ErrorCode.REQUEST_TIMED_OUT : ADDRESS_REFUSED
    const hint = { epoch: call.epoch, leaderId: config.nodeId, leaderEndpoints: config.localEndpoints }
    return { response: { api: 'updateVoter', error, ...hint }, bytes: Buffer.alloc(0) }
  }

  /** Checks and stores the leader's own new address, as UpdateRaftVoter does for followers. Call it regularly. */
  async updateOwn(): Promise<void> {
    const { config, clock, raft } = this.#parts
    const { epoch } = raft
    if (this.#ownUpdateEpoch === epoch || !raft.isLeaderOf(epoch) || this.#ownUpdateAt > clock.now()) return
    const voter = replicaKey(config.nodeId, config.directoryId)
    const versions = { minKRaftVersion: kraftVersions.min, maxKRaftVersion: kraftVersions.max }
    const call = { api: 'updateVoter', epoch, voter, endpoints: config.localEndpoints, ...versions } as const
    if (this.#newAddress(call) === null) {
      this.#ownUpdateEpoch = epoch
      return
    }
    this.#ownUpdateAt = clock.now() + 2 * config.fetchTimeoutMs
    // Ignore a rejected promise, which only means that the node is stopping.
    const error = (await this.update(call).catch(() => null))?.response.error
    if (error === ErrorCode.NONE) this.#ownUpdateEpoch = epoch
    else if (error !== ADDRESS_REFUSED) this.#ownUpdateAt = clock.now() + config.fetchTimeoutMs / 8
  }

  /** Warns that the leader has refused this follower's address. */
  noteRefusal(leaderId: number): void {
    const { nodeId, localEndpoints, listenerName } = this.#parts.config
    const address = addressOn(localEndpoints, listenerName)
    if (address !== null) this.#warn(nodeId, address, `the leader, node ${leaderId}, does not reach this node there`)
  }

  /** Returns the voter's new address to verify; null if it is unchanged or the request will be rejected anyway. */
  #newAddress({ voter, endpoints, epoch }: UpdateVoterCall): Address | null {
    const { config, raft, voters } = this.#parts
    if (!raft.isLeaderOf(epoch) || !isVoter(voters(), voter) || voters().length === 1) return null
    const address = addressOn(endpoints, config.listenerName)
    return sameAddress(address, addressOn(endpointsOf(voters(), voter.id), config.listenerName)) ? null : address
  }

  async #run({ voter }: UpdateVoterCall, check: Check): Promise<void> {
    const { config, clock, survey, probe } = this.#parts
    // If the address is the leader's own, ask the followers to test it. The leader probes itself only if none of them
    // reports, because that test is unreliable: "localhost" would pass, and a valid address behind a NAT may fail.
    const links = voter.id === config.nodeId ? await survey.run('all') : []
    const reports = links.filter(({ to, address }) => to === voter.id && address === addressText(check.address))
    const { problem } = reports.find(link => link.problem === null) ?? reports[0] ?? (await probe(voter, check.address))
    check.running = null
    check.result = { problem, expiresAt: clock.now() + KEPT_FETCH_TIMEOUTS * config.fetchTimeoutMs }
    if (problem !== null && this.#parts.raft.leaderId === config.nodeId) this.#warn(voter.id, check.address, problem)
  }

  #currentResult({ result }: Check): Check['result'] {
    return result !== null && result.expiresAt > this.#parts.clock.now() ? result : null
  }

  #warn(voterId: number, address: Address, problem: string): void {
    const { clock, logger } = this.#parts
    const last = this.#warnings.get(voterId)
    if (last !== undefined && sameAddress(last.address, address) && clock.now() - last.at < REPEAT_MS) return
    this.#warnings.set(voterId, { address, at: clock.now() })
    logger.warn(
      { voterId, address: addressText(address) },
      `the address ${addressText(address)} of voter ${voterId} is refused: ${problem}. The quorum keeps the ` +
        `previous address. Check the controller listener in listeners and advertised.listeners of node ${voterId}`,
    )
  }
}
