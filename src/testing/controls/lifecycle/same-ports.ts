import type { Network } from '../../../runtime/ports.js'

/** Keeps OS-assigned ports stable across restarts: a node's nth listener on port 0 always gets the same port. */
export class SamePorts {
  readonly #ports: number[] = []

  /** Wraps the network for one run of the node. */
  networkOf(network: Network): Network {
    let count = 0
    return {
      listen: async (options, accept) => {
        if (options.port !== 0) return network.listen(options, accept)
        const index = count++
        const listener = await network.listen({ ...options, port: this.#ports[index] ?? 0 }, accept)
        this.#ports[index] = listener.port
        return listener
      },
      connect: options => network.connect(options),
      addressOf: host => network.addressOf(host),
      loadTls: network.loadTls,
    }
  }
}
