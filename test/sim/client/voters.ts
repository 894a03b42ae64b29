import { ErrorCode } from '#protocol/errors.js'
import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { PeerError } from '#src/peers/peer.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

const REFUSALS = new Set<number>([ErrorCode.NONE, ErrorCode.DUPLICATE_VOTER, ErrorCode.VOTER_NOT_FOUND])

interface VoterKey {
  readonly id: number
  readonly directoryId: string
}

/** Changes the voters of the metadata quorum. */
export class VoterKeeper {
  readonly #world: World
  readonly #client: ClusterClient

  constructor(world: World, client: ClusterClient) {
    this.#world = world
    this.#client = client
  }

  /** Adds or removes one voter. */
  async changeOne(): Promise<void> {
    const { random } = this.#client
    const voters = await this.#voters()
    if (voters === null) return
    const missing = this.#missing(voters)
    // If a voter has damaged metadata, keep at least three voters, so that two healthy ones can form a majority.
    const fewest = this.#world.damage.hasDamagedMetadata ? 3 : 1
    if (voters.length > fewest && (missing.length === 0 || random.below(2) === 0))
      await this.#remove(random.pick(voters))
    else if (missing.length > 0) await this.#add(random.pick(missing))
  }

  /**
   * Makes one change towards the goal that exactly the current nodes are voters. Returns whether nothing is left to do.
   * Rejects with PeerError.
   */
  async settle(): Promise<boolean> {
    const voters = await this.#voters()
    if (voters === null) return false
    const gone = voters.find(voter => !this.#all().some(node => isSame(node, voter)))
    const [missing] = this.#missing(voters)
    // Remove the entry with the old disk first, because a node id must be unique.
    if (gone !== undefined) await this.#remove(gone)
    else if (missing !== undefined) await this.#add(missing)
    else return true
    return false
  }

  #all(): VoterKey[] {
    return this.#world.nodes.map(({ id, directoryId }) => ({ id, directoryId }))
  }

  #missing(voters: readonly VoterKey[]): VoterKey[] {
    return this.#all().filter(node => !voters.some(voter => isSame(voter, node)))
  }

  async #voters(): Promise<VoterKey[] | null> {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    const answer = await this.#client.ask(-1, DescribeQuorum, 2, { topics })
    const found = answer.topics[0]?.partitions[0]
    if (answer.errorCode !== ErrorCode.NONE || found === undefined || found.errorCode !== ErrorCode.NONE) return null
    return found.currentVoters.map(voter => ({ id: voter.replicaId, directoryId: voter.replicaDirectoryId }))
  }

  async #add({ id, directoryId }: VoterKey): Promise<void> {
    const answer = await this.#client.ask(-1, AddRaftVoter, 1, {
      clusterId: null,
      timeoutMs: 5000,
      voterId: id,
      voterDirectoryId: directoryId,
      listeners: [
        {
          name: 'CONTROLLER',
          host: `node${id}`,
          port: this.#world.nodes[id - 1]!.config.node.advertisedControllerListeners[0]!.port,
        },
      ],
    })
    this.#mind('voter added', answer.errorCode)
  }

  async #remove({ id, directoryId }: VoterKey): Promise<void> {
    const request = { clusterId: null, voterId: id, voterDirectoryId: directoryId }
    const answer = await this.#client.ask(-1, RemoveRaftVoter, 0, request)
    this.#mind('voter removed', answer.errorCode)
  }

  #mind(what: string, code: number): void {
    const { coverage, network, nodes } = this.#world
    const during = network.isCutAmong(nodes.map(({ hostName }) => hostName)) ? ' during a network partition' : ''
    coverage.count(`admin: ${what}${code === ErrorCode.NONE ? during : ' rejected or failed'}`)
    if (!REFUSALS.has(code) && !isPassing(code)) throw unexpected(what, code)
  }

  /** Calls `settle` until it is done or the deadline has passed. */
  async settleUntil(deadline: number): Promise<boolean> {
    for (;;) {
      try {
        if (await this.settle()) return true
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
      if (this.#client.clock.now() > deadline) return false
      await this.#client.pause(200)
    }
  }
}

function isSame(one: VoterKey, other: VoterKey): boolean {
  return one.id === other.id && one.directoryId === other.directoryId
}
