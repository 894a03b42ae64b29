import type { Disk } from '#storage/disk.js'
import { BackOff, doubling, steadily } from '../../base/back-off.js'
import type { Broker } from '../../broker/create-broker.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger } from '../../runtime/ports.js'
import {
  type Answers,
  askControllers,
  describeRefusals,
  judgeAnswers,
  otherControllers,
  prevailingId,
} from './cluster-id-check.js'
import { clusterIdOfVoters, formatNewNode } from './first-format.js'
import { ProvisionalFormat } from './provisional-format.js'

/** The pauses between requests to the controllers. */
const BACK_OFF = doubling(50, 1000)

/** The cluster id for new log directories. */
export interface ClusterIdChoice {
  /** The id that the user has set. The node joins no other cluster. */
  readonly given?: string | undefined
  /** The id to try if the user has set none. Default: a hash of the voter list, or a random id for a lone node. */
  readonly assumed?: string | undefined
}

/** The controllers belong to another cluster. The node must restart with `joinId`, or exit with `problem`. */
export type OtherCluster = { readonly joinId: string } | { readonly problem: string }

/** Gives a node the id of its cluster: formats new directories, and compares the id with that of the controllers. */
export class ClusterMembership {
  /** The disk to run the node with. Until the cluster id is confirmed, it keeps meta.properties provisional. */
  readonly disk: Disk
  readonly #config: BrokerConfig
  readonly #choice: ClusterIdChoice
  readonly #logger: Logger
  readonly #provisional: ProvisionalFormat | null
  readonly #hasPeers: boolean
  readonly #closed = new AbortController()

  constructor(config: BrokerConfig, choice: ClusterIdChoice, disk: Disk, logger: Logger) {
    this.#config = config
    this.#choice = choice
    this.#logger = logger
    this.#hasPeers = otherControllers(config.node).length > 0
    this.#provisional = this.#hasPeers ? ProvisionalFormat.of(disk, config.node) : null
    this.disk = this.#provisional?.disk ?? disk
  }

  /** Formats the directories of a new node. `joinId` is the cluster id learned from the controllers, if any. */
  format(joinId: string | undefined): void {
    const { given, assumed } = this.#choice
    const provisional = this.#provisional
    provisional?.confirmIfDecided()
    const earlier = provisional?.isPending === true ? provisional.assumedId : null
    const derived = this.#hasPeers ? clusterIdOfVoters(this.#config.node.quorumVoters) : null
    const clusterId = given ?? joinId ?? earlier ?? assumed ?? derived
    if (clusterId === null) return
    if (earlier !== null && earlier !== clusterId) provisional?.discard()
    const { lines, clusterIdThere } = formatNewNode(this.#config, clusterId, this.disk, this.#isNew)
    for (const line of lines) this.#logger.debug({ clusterId }, line)
    if (given !== undefined && clusterIdThere !== null && clusterIdThere !== given) {
      this.#logger.warn({}, `ignoring the cluster id ${given}: the data directory belongs to cluster ${clusterIdThere}`)
    }
  }

  /**
   * Polls the controllers for a conflict of cluster ids. Resolves if they belong to another cluster, and stays pending
   * forever once a majority accepts this node's id. Rejects if the accepted id cannot be stored.
   */
  async watch(broker: () => Broker, clock: Clock): Promise<OtherCluster> {
    const { signal } = this.#closed
    const closed = new Promise(resolve => signal.addEventListener('abort', resolve))
    let warned = ''
    // Poll slowly if the node was already formatted. It then usually starts during the first pause, which confirms its
    // cluster id without any request.
    const backOff = new BackOff(this.#isNew ? BACK_OFF : steadily(BACK_OFF.maxMs))
    while (this.#hasPeers) {
      await pauseUntil(clock, clock.now() + backOff.next(), closed)
      const { parts, clusterId } = broker()
      if (signal.aborted) break
      if (parts === null) continue
      const network = parts.security.toControllers
      const answers = await askControllers(this.#config.node, { network, clock, clusterId, signal })
      if (signal.aborted) break
      this.#provisional?.confirmIfDecided()
      const verdict = judgeAnswers(this.#config.node, answers, this.#isNew)
      if (verdict === 'accepted') this.#accepted()
      if (signal.aborted || answers.refusals.length === 0) continue
      const found = `this node has the cluster id ${clusterId}, but ${describeRefusals(answers.refusals)}`
      const other = this.#otherCluster(answers, verdict === 'refused', found)
      if (other !== null) return other
      if (found !== warned) this.#logger.warn({}, found)
      warned = found
    }
    return new Promise(() => {})
  }

  /** Call this once the node has started. A broker has registered by then, which confirms its cluster id. */
  started(): void {
    if (this.#config.node.roles.broker) this.#accepted()
  }

  /** Stops asking the controllers. */
  close(): void {
    this.#closed.abort()
  }

  #accepted(): void {
    this.#provisional?.confirm()
    this.close()
  }

  get #isNew(): boolean {
    return this.#provisional?.isPending === true
  }

  #otherCluster(answers: Answers, isRefused: boolean, found: string): OtherCluster | null {
    const isNew = this.#isNew
    const joinId = isNew && this.#choice.given === undefined ? prevailingId(answers.refusals) : null
    // Switch to the other controllers' cluster id if they have refused ours. While none accepts ours, a single refusal
    // is enough, because their quorum may need this node to reach a majority.
    if (joinId !== null && (isRefused || answers.accepting === 0)) return { joinId }
    if (!isRefused) return null
    const remedy = isNew
      ? 'The log directories are not formatted yet. Set --cluster-id (in a container: CLUSTER_ID) to the id of the ' +
        'cluster, or check the addresses of the controllers.'
      : `The id is in ${this.#config.node.metadataLogDir}/meta.properties. Check log.dirs and the addresses of the ` +
        'controllers. If the file is damaged, correct its cluster.id. ' +
        'Only if the data of this node is not needed, empty its log directories to join their cluster.'
    return { problem: `${found}. ${remedy}` }
  }
}
