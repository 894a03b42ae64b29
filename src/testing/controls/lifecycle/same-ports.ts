import type { Network } from '../../../runtime/ports.js'

/** Gives each run of a node the ports that its first run got for "any port". It opens them in the same order. */
export class SamePorts {
  readonly #ports: number[] = []

  /** The network for one run. */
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
