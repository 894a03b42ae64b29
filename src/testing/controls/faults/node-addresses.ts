import type { QuorumVoter } from '../../../config/broker-config.js'
import type { MetadataImage } from '../../../metadata/image.js'
import type { Address } from '../../../runtime/host-addresses.js'

/** Maps network addresses to node ids, using the metadata and listeners of the nodes in this process. */
export class NodeAddresses {
  readonly #local = new Map<number, { image: () => MetadataImage; voters: readonly QuorumVoter[] }>()
  /** Maps each port to the local node that most recently listened on it. */
  readonly #listening = new Map<number, number>()

  onNode(nodeId: number, image: () => MetadataImage, voters: readonly QuorumVoter[]): void {
    this.#local.set(nodeId, { image, voters })
  }

  onListen(nodeId: number, port: number): void {
    this.#listening.set(port, nodeId)
  }

  nodeIds(): ReadonlySet<number> {
    return new Set([...this.#local.keys(), ...this.#known().map(({ id }) => id)].sort((a, b) => a - b))
  }

  /** Finds the node at an address. It matches by port alone only as a fallback, since containers share port numbers. */
  nodeAt({ host, port }: Address): number | undefined {
    const found = this.#known().find(({ endpoints }) => endpoints.some(one => one.host === host && one.port === port))
    return found?.id ?? this.#listening.get(port)
  }

  #known(): { readonly id: number; readonly endpoints: readonly Address[] }[] {
    return [...this.#local.values()].flatMap(({ image, voters }) => {
      const { brokers, controllers } = image().cluster
      return [
        ...voters.map(voter => ({ id: voter.nodeId, endpoints: [voter] })),
        ...brokers.values(),
        ...controllers.values(),
      ]
    })
  }
}
