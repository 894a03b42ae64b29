import { ApiError, ErrorCode } from '#protocol/errors.js'
import { ControllerRegistration } from '#protocol/messages/controller-registration.js'
import { ignoresCase } from '#storage/directory/log-directory.js'
import { refusesAcls } from '../../config/authorizer.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { ControllerDriver } from '../../controller/controller-driver.js'
import { brokerLooksDead, brokerSilentSince } from '../../controller/nodes/early-fencing.js'
import type { MetadataSubscriber } from '../../metadata/delta.js'
import { demotionIn, LASTING_MS, peersIn } from '../../metadata/demotion.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { LeaderAndEpoch } from '../../metadata/metadata-log.js'
import type { MetadataPublisher } from '../../metadata/publisher.js'
import { ControllerRegistrar } from '../../metadata/registration/controller-registrar.js'
import { registeredFeatures } from '../../metadata/supported-features.js'
import type { QuorumControllerChannel } from '../../peers/controller-channel.js'
import type { PeerNetwork } from '../../peers/reachability.js'
import type { RaftDriver } from '../../raft/driver.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import type { Millis, Timer } from '../../runtime/ports.js'
import { TICK_MS } from '../../runtime/ticker.js'
import type { NodeIdentity } from '../network/identity.js'
import type { BrokerPorts } from '../ports.js'
import { BalancerSwitch } from './balancer-switch.js'
import { DeadBrokers } from './dead-brokers.js'
import type { BalancerParts } from './start-balancer.js'

/** The maximum number of commands that wait for the controller. Further ones are refused. */
const CONTROLLER_REQUESTS_MAX = 10_000
/** The timeout of one controller registration attempt. */
const REGISTRATION_MS_MAX = 5000

export interface ControllerRoleParts {
  readonly config: BrokerConfig
  readonly ports: BrokerPorts
  readonly identity: NodeIdentity
  readonly clusterId: string
  readonly incarnationId: string
  readonly quorum: RaftDriver
  readonly publisher: MetadataPublisher
  readonly peerNetworks: readonly PeerNetwork[]
  readonly balancing: Pick<BalancerParts, 'config' | 'broker'>
}

/** The parts of a node with the role `controller`. */
export class ControllerRole {
  readonly driver: ControllerDriver
  /** Detects brokers whose process has ended. Null if `dead.process.detection.enable` is false. */
  readonly deadBrokers: DeadBrokers | null
  readonly balancing: BalancerSwitch
  readonly #parts: ControllerRoleParts
  #registrar: ControllerRegistrar | null = null
  #resignation: Timer | null = null
  /** The value of `quorum.lastHeardLeader` that was last reported to the controller. */
  #lastHeard: RaftDriver['lastHeardLeader'] = null

  constructor(parts: ControllerRoleParts) {
    this.#parts = parts
    const { config, ports, clusterId, quorum, publisher } = parts
    const { nodeId, roles, logDirs, metadataLogDir } = config.node
    const { clock, random, logger, network, disk } = ports

    this.balancing = new BalancerSwitch({
      ...parts.balancing,
      ports,
      controller: { run: command => driver.run(command) },
    })

    const driver: ControllerDriver = new ControllerDriver({
      identity: {
        nodeId,
        clusterId,
        supportedFeatures: registeredFeatures(),
        ignoresCase: [...logDirs, metadataLogDir].some(path => ignoresCase(disk, path)),
      },
      staticConfig: config,
      kraftVersion: () => quorum.kraftVersion,
      random,
      formerTopics: ports.formerTopics,
      log: quorum,
      published: publisher,
      clock,
      logger: logger.child({ component: 'controller' }),
      requestsMax: CONTROLLER_REQUESTS_MAX,
      watcher: this.balancing,
    })
    this.driver = driver

    const { interBrokerListenerName, quorumVoters, quorumBootstrapServers } = config.node
    this.deadBrokers = config.get('dead.process.detection.enable')
      ? new DeadBrokers({
          network,
          clock,
          logger,
          image: () => publisher.image,
          fence: (brokerId, brokerEpoch, silentSince) =>
            driver.run(brokerLooksDead(brokerId, brokerEpoch, silentSince)),
          peerEndedAt: () => Math.max(...parts.peerNetworks.map(one => one.reachability?.endedAt ?? -Infinity)),
          localId: roles.broker ? nodeId : -1,
          interBrokerListener: roles.broker ? interBrokerListenerName : null,
          isOnLoopback: [...quorumVoters, ...quorumBootstrapServers].every(({ host }) => isLoopback(host)),
        })
      : null
  }

  /** Creates the metadata subscribers of the controller. Call this once `channel` exists. */
  subscribers(channel: QuorumControllerChannel): MetadataSubscriber[] {
    return [this.#registerBy(channel), { name: 'own demotion', onMetadata: (_, image) => this.#resignIfDemoted(image) }]
  }

  #resignIfDemoted(image: MetadataImage): void {
    const { config, quorum, ports } = this.#parts
    const afterMs = findResignationMs(image, config.node.nodeId)
    if (afterMs === null) {
      this.#resignation?.cancel()
      this.#resignation = null
    } else if (quorum.voters.length >= 3) {
      this.#resignation ??= ports.clock.at(ports.clock.now() + afterMs, () => quorum.resign(quorum.leader.epoch))
    }
  }

  #registerBy(channel: QuorumControllerChannel): MetadataSubscriber {
    const { config, ports, identity, incarnationId, quorum } = this.#parts
    const { clock, logger } = ports
    this.#registrar = new ControllerRegistrar({
      controllerId: config.node.nodeId,
      incarnationId,
      listeners: () => identity.controllerListeners,
      register: request => channel.call(ControllerRegistration, request, clock.now() + REGISTRATION_MS_MAX),
      refusesAcls: refusesAcls(config.values),
      isControllerOnly: !config.node.roles.broker,
      isVoter: () => quorum.voters.some(({ key }) => key.id === config.node.nodeId),
      clock,
      logger,
    })
    return this.#registrar
  }

  controllerChanged({ leaderId }: LeaderAndEpoch): void {
    const { config, quorum } = this.#parts
    const leads = leaderId === config.node.nodeId
    this.#registrar?.controllerChanged()
    const last = quorum.lastHeardLeader
    this.deadBrokers?.controllerChanged(leads, last)
    // As the new leader, tell the controller when we last heard from the old leader, so that its broker is fenced
    // sooner. Report each contact only once, because that broker may have restarted and registered since.
    if (!leads || last === null || last.nodeId === leaderId || last === this.#lastHeard) return
    this.#lastHeard = last
    this.driver.run(brokerSilentSince(last.nodeId, last.at)).catch((error: unknown) => {
      // Another node became the active controller meanwhile, and runs this command itself.
      if (error instanceof ApiError && error.code === ErrorCode.NOT_CONTROLLER) return
      const fields = { brokerId: last.nodeId, error: String(error) }
      this.#parts.ports.logger.warn(
        fields,
        'cannot note that a broker is silent: it is fenced when its session expires',
      )
    })
  }

  /** Stops the controller, so that it refuses further requests. The node stays in the quorum. */
  close(): void {
    this.#registrar?.close()
    this.#resignation?.cancel()
    this.deadBrokers?.close()
    this.driver.close()
  }
}

/**
 * Returns how long a node may still lead the quorum during a demotion, or null for no limit. A demoted node shares its
 * machine with the sick broker, but an election can fail requests too, so it waits for a lasting fault. The other end
 * of a cut link resigns at once, so that the demoted broker reaches a controller, and keeps its session.
 */
function findResignationMs(image: MetadataImage, nodeId: number): Millis | null {
  const demotion = demotionIn(image)
  if (demotion === null) return null
  if (demotion.brokerId === nodeId) return LASTING_MS
  const isCut = String(peersIn(demotion)) === String(nodeId) && demotion.evidence.some(({ kind }) => kind === 'silence')
  return isCut ? TICK_MS : null
}
