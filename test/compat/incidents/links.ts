import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import net from 'node:net'
import type { TestNode } from '../../harness/node.js'

/** Proxies in front of the inter-broker listeners, which can silence the link between two nodes. */
export class Links {
  /** The port to advertise for each node, from node 1 on. */
  readonly ports: number[] = []
  readonly #servers: net.Server[] = []
  readonly #sockets = new Set<net.Socket>()
  #cut: readonly TestNode[] = []

  /** `portOf` returns the real port of a node's listener. */
  static async open(count: number, portOf: (id: number) => number): Promise<Links> {
    const links = new Links()
    for (let id = 1; id <= count; id++) {
      const server = net.createServer(outer => links.#forward(outer, id, portOf(id)))
      await once(server.listen(0, '127.0.0.1'), 'listening')
      links.#servers.push(server)
      links.ports.push((server.address() as net.AddressInfo).port)
    }
    return links
  }

  /** Drops all requests between two nodes, as a firewall would. */
  cut(one: TestNode, other: TestNode): void {
    this.#cut = [one, other]
  }

  /** Ends the cut. Closes all connections, because some have lost bytes. */
  heal(): void {
    this.#cut = []
    for (const socket of this.#sockets) socket.destroy()
  }

  close(): void {
    this.heal()
    for (const server of this.#servers) server.close()
  }

  #forward(outer: net.Socket, to: number, port: number): void {
    const inner = net.connect({ host: '127.0.0.1', port, noDelay: true })
    let isDropped: boolean | undefined
    outer.setNoDelay().on('data', bytes => {
      const others = this.#cut.filter(({ id }) => id !== to)
      if (others.length === 1) isDropped ??= hasPort(others[0]!.program.child.pid!, outer.remotePort!)
      if (!isDropped) inner.write(bytes)
    })
    inner.pipe(outer)
    this.#sockets.add(outer)
    outer.on('error', () => {}).on('close', () => this.#sockets.delete(outer) && inner.destroy())
    inner.on('error', () => {}).on('close', () => outer.destroy())
  }
}

/** Whether a process has the local end of a TCP connection. Needs Linux. */
function hasPort(pid: number, port: number): boolean {
  const ending = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const rows = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map(row => row.trim().split(/\s+/))
  const sockets = rows.filter(([, local]) => local?.endsWith(ending)).map(row => `socket:[${row[9]}]`)
  return readdirSync(`/proc/${pid}/fd`).some(descriptor => {
    try {
      return sockets.includes(readlinkSync(`/proc/${pid}/fd/${descriptor}`))
    } catch {
      // The process has closed the descriptor meanwhile.
      return false
    }
  })
}
