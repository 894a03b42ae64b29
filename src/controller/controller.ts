import type { BrokerConfig } from '../config/broker-config.js'
import type { MetadataDelta } from '../metadata/delta.js'
import { ResourceType } from '../metadata/image.js'
import type { MetadataRecord } from '../metadata/record.js'
import type { MetadataState } from '../metadata/state/metadata-state.js'
import type { Clock, Millis, Random } from '../runtime/ports.js'
import { tokenSecretOf } from '../security/delegation-token.js'
import { sweepTokens } from './access/delegation-tokens.js'
import type { Command, CommandResult, ControllerContext, ControllerIdentity, FormerTopics } from './command.js'
import { SickBrokers } from './health/sick-brokers.js'
import { fenceBroker } from './nodes/broker-changes.js'
import { BrokerSessions } from './nodes/broker-sessions.js'
import { balanceLeaders, electUncleanLeaders } from './partitions/elect-leaders.js'
import { PlannedMoves } from './partitions/planned-moves.js'
import { ReplicaReports } from './recovery/replica-reports.js'
import { DefaultUpkeep } from './topics/default-upkeep.js'

/**
 * The grace period is the session timeout divided by this number. If this process stalls for longer than the grace
 * period, broker sessions are extended, so that each broker has at least one grace period for its next heartbeat.
 */
const GRACE_PERIODS_PER_SESSION = 8

export interface ControllerParts {
  readonly identity: ControllerIdentity
  /** The options of this node without dynamic ones. */
  readonly staticConfig: BrokerConfig
  /** The committed state of the cluster. The controller becomes its owner. */
  readonly state: MetadataState
  readonly kraftVersion: () => number
  readonly random: Random
  readonly formerTopics?: FormerTopics | undefined
  /** The clock for the times that the metadata stores, such as the expiry of delegation tokens. */
  readonly clock: Pick<Clock, 'wallTime'>
}

/**
 * The active controller of one epoch: a machine that turns commands into records. Its state changes only when it
 * replays records, and in memory for sessions, reports and planned moves. It is dropped when the epoch ends.
 */
export class Controller {
  readonly #parts: ControllerParts
  readonly #state: MetadataState
  readonly #sessions: BrokerSessions
  readonly #reports: ReplicaReports
  readonly #health: SickBrokers
  readonly #moves: PlannedMoves
  readonly #upkeep = new DefaultUpkeep()
  #config: BrokerConfig
  /** The dynamic options from which `#config` was built. */
  #clusterOptions: ReadonlyMap<string, string> | null = null
  #ownOptions: ReadonlyMap<string, string> | null = null
  /** When the periodic tasks are due. */
  #balanceAt: Millis
  #uncleanAt: Millis
  #idleAt: Millis
  #sweepAt: Millis

  constructor(parts: ControllerParts, now: Millis) {
    this.#parts = parts
    this.#state = parts.state
    this.#sessions = new BrokerSessions(parts.state, now)
    this.#reports = new ReplicaReports(parts.state)
    this.#health = new SickBrokers(parts.state, now)
    this.#moves = new PlannedMoves(parts.state, now)
    this.#config = parts.staticConfig
    this.#updateConfig()
    this.#balanceAt = now + this.#balanceIntervalMs
    this.#uncleanAt = now + this.#config.get('unclean.leader.election.interval.ms')
    this.#idleAt = now + this.#idleIntervalMs
    this.#sweepAt = now + this.#sweepIntervalMs
  }

  get state(): MetadataState {
    return this.#state
  }

  /** This node's configuration, including the dynamic options stored in `state`. */
  get config(): BrokerConfig {
    return this.#config
  }

  get sessions(): BrokerSessions {
    return this.#sessions
  }

  /** Evaluates a command without changing the state. Append the resulting records, then replay them. */
  evaluate<Response>(command: Command<Response>, now: Millis, nextOffset: number): CommandResult<Response> {
    return command(this.#context(now, nextOffset))
  }

  /** Replays appended records, the last of them at `lastOffset`. Returns what they have changed. */
  replay(records: readonly MetadataRecord[], lastOffset: number, epoch: number, now: Millis): MetadataDelta {
    for (const record of records) this.#state.replay(record)
    this.#state.setPosition(lastOffset, epoch)
    const delta = this.#state.takeDelta()
    this.#health.replayed(delta, this.#state, now)
    this.#moves.replayed(delta, now)
    this.#upkeep.replayed(delta)
    this.#updateConfig()
    this.#idleAt = now + this.#idleIntervalMs
    return delta
  }

  /** Returns a command that must follow the replayed records before any other runs, or null. */
  nextFollowUp(): Command<void> | null {
    return this.#upkeep.take()
  }

  /** The time at which `nextTask` will next have work; Infinity if never. */
  get deadline(): Millis {
    const sessionTimeoutMs = this.#config.get('broker.session.timeout.ms')
    return Math.min(
      this.#sessions.firstExpiry(this.#state, sessionTimeoutMs),
      this.#health.deadline,
      this.#moves.deadline,
      this.#balanceAt,
      this.#uncleanAt,
      this.#idleAt,
      this.#sweepAt,
    )
  }

  /**
   * Extends broker sessions after this process was paused or busy for `ms`. Heartbeats sent meanwhile are still unread,
   * so the sessions must not expire. Returns false if the stall was too short to matter.
   */
  stalled(ms: Millis, now: Millis): boolean {
    const sessionTimeoutMs = this.#config.get('broker.session.timeout.ms')
    const graceMs = sessionTimeoutMs / GRACE_PERIODS_PER_SESSION
    if (ms > graceMs) this.#sessions.prolong(this.#state, ms, now - sessionTimeoutMs + graceMs)
    return ms > graceMs
  }

  /** Returns one periodic task that is due, or null. Tasks run one at a time, so that requests can run between. */
  nextTask(now: Millis): Command<unknown> | null {
    const [expired] = this.#sessions.expired(this.#state, now, this.#config.get('broker.session.timeout.ms'))
    if (expired !== undefined) return fenceExpired(expired)
    if (now >= this.#health.deadline) return this.#health.task
    if (now >= this.#moves.deadline) return this.#moves.task

    if (now >= this.#balanceAt) {
      this.#balanceAt = now + this.#balanceIntervalMs
      return context => {
        const outcome = balanceLeaders(context)
        if (outcome.response) this.#balanceAt = now
        return outcome
      }
    }

    if (now >= this.#uncleanAt) {
      this.#uncleanAt = now + this.#config.get('unclean.leader.election.interval.ms')
      this.#reports.sweep()
      return electUncleanLeaders
    }

    if (now >= this.#sweepAt) {
      this.#sweepAt = now + this.#sweepIntervalMs
      return context => {
        const outcome = sweepTokens(context, this.#parts.clock.wallTime())
        if (outcome.response) this.#sweepAt = now
        return outcome
      }
    }

    if (now >= this.#idleAt) {
      this.#idleAt = now + this.#idleIntervalMs
      return () => ({ records: [{ type: 'NoOpRecord', version: 0, value: {} }], response: undefined })
    }
    return null
  }

  #context(now: Millis, nextOffset: number): ControllerContext {
    const { identity, kraftVersion, random, formerTopics, clock } = this.#parts
    return {
      identity,
      image: this.#state,
      sessions: this.#sessions,
      reports: this.#reports,
      health: this.#health,
      moves: this.#moves,
      config: this.#config,
      kraftVersion: kraftVersion(),
      random,
      formerTopics,
      clock,
      now,
      nextOffset,
    }
  }

  #updateConfig(): void {
    const { configs } = this.#state
    const cluster = configs.of(ResourceType.BROKER, '')
    const own = configs.of(ResourceType.BROKER, String(this.#parts.identity.nodeId))
    if (cluster === this.#clusterOptions && own === this.#ownOptions) return
    this.#clusterOptions = cluster
    this.#ownOptions = own
    this.#config = this.#parts.staticConfig.withDynamic(cluster, own).config
  }

  get #balanceIntervalMs(): Millis {
    if (!this.#config.get('auto.leader.rebalance.enable')) return Number.POSITIVE_INFINITY
    return this.#config.get('leader.imbalance.check.interval.seconds') * 1000
  }

  get #sweepIntervalMs(): Millis {
    if (tokenSecretOf(this.#config) === null) return Number.POSITIVE_INFINITY
    return this.#config.get('delegation.token.expiry.check.interval.ms')
  }

  get #idleIntervalMs(): Millis {
    return this.#config.get('metadata.max.idle.interval.ms') || Number.POSITIVE_INFINITY
  }
}

function fenceExpired(brokerId: number): Command<void> {
  return context => {
    const { epoch } = context.image.cluster.broker(brokerId)!
    context.sessions.expire(brokerId)
    return { records: fenceBroker(context, brokerId, epoch), response: undefined }
  }
}
