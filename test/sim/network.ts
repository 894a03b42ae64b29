import type { Connection, ConnectOptions, Listener, ListenOptions, Millis, Network } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import { SimConnection } from './connection.js'
import type { Coverage } from './coverage.js'
import type { SimProcess } from './process.js'
import type { Scheduler } from './scheduler.js'

/**
 * Maximum delay before held-back packets arrive after a link was restored, because the sender retries only now and
 * then.
 */
const RETRANSMIT_MS = 200

/** TCP waits this long before it repeats the first packet of a connection. */
const SYN_RETRANSMIT_MS = 1000

/** A connection, or an attempt to connect, as a firewall sees it. */
export interface Flow {
  readonly client: string
  readonly server: string
  readonly port: number
  /** When its last packet was sent. */
  activeAt: Millis
  /** A firewall has lost its state, and drops its packets for good. */
  isForgotten: boolean
}

/** Decides on each packet. Unlike on a cut link, the sender repeats a dropped packet at intervals that double. */
export interface Firewall {
  drops?(flow: Flow, from: string): boolean
  refuses?(flow: Flow): boolean
}

/** A machine. */
interface Host {
  readonly name: string
  isUp: boolean
  readonly listeners: Map<number, Listening>
}

interface Listening {
  readonly process: SimProcess
  readonly onConnection: (connection: Connection) => void
}

/** The link from one machine to another. */
interface Way {
  readonly from: string
  baseMs: Millis
  jitterMs: Millis
  /** Packets are held back. */
  isCut: boolean
  /** One in this many packets is lost and sent again; Infinity for none. */
  lossOneIn: number
}

/** One direction of a connection, which keeps its order. */
export interface Lane {
  readonly flow: Flow
  last: Millis
  /** Packets held back by a cut link or behind a dropped packet; null if there are none. */
  held: (() => void)[] | null
}

export function newLane(flow: Flow): Lane {
  return { flow, last: 0, held: null }
}

/** All machines, links and connections. */
export class SimNetwork {
  readonly scheduler: Scheduler
  readonly random: SeededRandom
  readonly coverage: Coverage
  /** Set by a fault that aims at certain requests. Called before the bytes of each write travel. */
  onSending: ((connection: SimConnection, bytes: Buffer) => void) | null = null
  /** Sees all bytes that processes send. */
  onSent: ((connection: SimConnection, bytes: Buffer) => void) | null = null
  firewall: Firewall = {}
  readonly #hosts = new Map<string, Host>()
  readonly #ways = new Map<string, Way>()
  readonly #connections = new Set<SimConnection>()
  /** Lanes that wait for their link to be restored. */
  readonly #stuck = new Map<Lane, Way>()
  #admitted: readonly string[] | null = null
  #nextPort = 30_000

  constructor(scheduler: Scheduler, random: SeededRandom, coverage: Coverage) {
    this.scheduler = scheduler
    this.random = random
    this.coverage = coverage
  }

  addHost(name: string): void {
    this.#hosts.set(name, { name, isUp: true, listeners: new Map() })
  }

  /** Refuses new connections from all other machines, as a firewall does. Null admits all. */
  admitOnly(hosts: readonly string[] | null): void {
    this.#admitted = hosts
  }

  host(name: string): Host | undefined {
    return this.#hosts.get(name)
  }

  way(from: string, to: string): Way {
    const key = `${from}>${to}`
    return this.#ways.getOrInsertComputed(key, () => {
      const baseMs = from === to ? 0.02 : 0.1 + this.random.next() * 0.9
      return { from, baseMs, jitterMs: from === to ? 0.02 : 0.5, isCut: false, lossOneIn: Infinity }
    })
  }

  /** The delay of one packet. */
  delay(way: Way): Millis {
    const { lossOneIn, baseMs, jitterMs } = way
    const late = lossOneIn !== Infinity && this.random.below(lossOneIn) === 0
    if (late) this.coverage.count('packet retransmitted')
    return baseMs + this.random.next() * jitterMs + (late ? RETRANSMIT_MS : 0)
  }

  cut(from: string, to: string): void {
    this.way(from, to).isCut = true
  }

  /** Restores a link. Packets that were held back arrive after a while. */
  open(from: string, to: string): void {
    const way = this.way(from, to)
    if (!way.isCut) return
    way.isCut = false
    for (const [lane, its] of this.#stuck) {
      if (its !== way) continue
      this.#stuck.delete(lane)
      this.scheduler.after(this.random.next() * RETRANSMIT_MS, null, 'unstuck', () => this.#release(way, lane))
    }
  }

  #release(way: Way, lane: Lane): void {
    if (way.isCut) {
      this.#stuck.set(lane, way)
      return
    }
    const held = lane.held ?? []
    lane.held = null
    for (const arrive of held) arrive()
  }

  /** Whether any link between these machines is cut. */
  isCutAmong(hosts: readonly string[]): boolean {
    return hosts.some(from => hosts.some(to => this.#ways.get(`${from}>${to}`)?.isCut === true))
  }

  /** Counts requests that arrive after their client has given up. */
  countLate(to: string): void {
    if (this.#hosts.get(to)?.listeners.size) this.coverage.count('request arrived after its client gave up')
  }

  openAll(): void {
    for (const key of this.#ways.keys()) {
      const [from, to] = key.split('>')
      this.open(from!, to!)
    }
  }

  /** Restores the speed of all links. */
  healWays(): void {
    this.onSending = null
    for (const way of this.#ways.values()) {
      way.baseMs = Math.min(way.baseMs, 1)
      way.lossOneIn = Infinity
    }
  }

  /** Calls `arrive` after the delay of the link, or after it is restored. Calls for one lane keep their order. */
  travel(way: Way, lane: Lane, kind: string, arrive: () => void): void {
    lane.flow.activeAt = this.scheduler.now
    lane.last = Math.max(lane.last, this.scheduler.now + this.delay(way))
    this.scheduler.at(lane.last, null, kind, () => {
      if (lane.held !== null) {
        lane.held.push(arrive)
      } else if (way.isCut) {
        this.coverage.count('packet held back by a cut link')
        lane.held = [arrive]
        this.#stuck.set(lane, way)
      } else if (this.#isDropped(way, lane)) {
        lane.held = [arrive]
        this.#retransmit(way, lane, kind === 'syn' || kind === 'connected' ? SYN_RETRANSMIT_MS : RETRANSMIT_MS)
      } else {
        arrive()
      }
    })
  }

  #isDropped({ from }: Way, { flow }: Lane): boolean {
    return flow.isForgotten || this.firewall.drops?.(flow, from) === true
  }

  #retransmit(way: Way, lane: Lane, afterMs: Millis): void {
    this.scheduler.after(afterMs, null, 'retransmit', () => {
      if (this.#isDropped(way, lane)) this.#retransmit(way, lane, 2 * afterMs)
      else this.#release(way, lane)
    })
  }

  /** The client's end of each open connection. */
  get clientEnds(): SimConnection[] {
    return [...this.#connections].filter(({ isAccepted, isGone }) => !isAccepted && !isGone)
  }

  /** The network port of a process. */
  port(hostName: string, process: SimProcess): Network {
    return {
      listen: (options, onConnection) => this.#listen(hostName, process, options, onConnection),
      connect: options => this.#connect(hostName, process, options),
      addressOf: host => Promise.resolve(host),
    }
  }

  #listen(
    hostName: string,
    process: SimProcess,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
  ): Promise<Listener> {
    const host = this.#hosts.get(hostName)!
    const port = options.port === 0 ? this.#nextPort++ : options.port
    if (host.listeners.has(port)) {
      return Promise.reject(new Error(`cannot listen on ${options.host}:${port}: the address is in use (EADDRINUSE)`))
    }
    host.listeners.set(port, { process, onConnection })
    return Promise.resolve({
      port,
      close: () => {
        if (host.listeners.get(port)?.process === process) host.listeners.delete(port)
        return Promise.resolve()
      },
    })
  }

  #connect(hostName: string, process: SimProcess, { host: to, port, timeoutMs }: ConnectOptions): Promise<Connection> {
    const { scheduler } = this
    if (process.isDead) return new Promise(() => {})
    const there = this.way(hostName, to)
    const back = this.way(to, hostName)
    const flow = { client: hostName, server: to, port, activeAt: scheduler.now, isForgotten: false }
    return new Promise((resolve, reject) => {
      let isOver = false
      const fail = (why: string, code: string): void => {
        if (isOver) return
        isOver = true
        const cause = Object.assign(new Error(`${code} ${to}:${port}`), { code })
        reject(new Error(`cannot connect to ${to}:${port}: ${why}`, { cause }))
      }
      scheduler.after(timeoutMs, process, 'connect timeout', () =>
        fail(`no answer within ${timeoutMs} ms`, 'ETIMEDOUT'),
      )
      this.travel(there, newLane(flow), 'syn', () => {
        const host = this.#hosts.get(to)
        if (host === undefined || !host.isUp || isOver || process.isDead) return
        const listening = host.listeners.get(port)
        const isRefused = this.#admitted?.includes(hostName) === false || this.firewall.refuses?.(flow) === true
        if (listening === undefined || listening.process.isDead || isRefused) {
          this.travel(back, newLane(flow), 'refused', () => {
            scheduler.at(scheduler.now, process, 'refused', () => {
              this.coverage.count('connection refused')
              fail('connection refused (ECONNREFUSED)', 'ECONNREFUSED')
            })
          })
          return
        }
        const [client, server] = this.#pair(flow, process, listening.process)
        scheduler.at(scheduler.now, listening.process, 'accept', () => {
          if (!server.isGone) listening.onConnection(server)
        })
        this.travel(back, client.incoming, 'connected', () => {
          if (process.isDead || isOver) return client.vanish('reset')
          scheduler.at(scheduler.now, process, 'connected', () => {
            if (isOver) return client.vanish('reset')
            isOver = true
            resolve(client)
          })
        })
      })
    })
  }

  #pair(flow: Flow, client: SimProcess, server: SimProcess): [SimConnection, SimConnection] {
    const clientPort = this.#nextPort++
    const near = new SimConnection(this, client, flow, clientPort, false)
    const far = new SimConnection(this, server, flow, clientPort, true)
    near.peer = far
    far.peer = near
    this.#connections.add(near)
    this.#connections.add(far)
    return [near, far]
  }

  forget(connection: SimConnection): void {
    this.#connections.delete(connection)
  }

  /** The process ended but its machine runs: the operating system closes its connections. */
  processDied(process: SimProcess): void {
    for (const host of this.#hosts.values()) {
      for (const [port, listening] of host.listeners) if (listening.process === process) host.listeners.delete(port)
    }
    for (const connection of [...this.#connections]) {
      if (connection.process === process) connection.vanish(connection.hasUnread ? 'reset' : 'end')
    }
  }

  /** The machine lost power: its peers are not notified. */
  machineDied(name: string): void {
    const host = this.#hosts.get(name)!
    host.isUp = false
    host.listeners.clear()
    for (const connection of [...this.#connections]) if (connection.hostName === name) connection.vanish('silence')
  }

  machineBack(name: string): void {
    this.#hosts.get(name)!.isUp = true
    for (const connection of this.#connections) if (connection.peerHost === name) connection.sendAgain()
  }

  /** Breaks a random connection. Returns false if there is none. */
  breakOne(): boolean {
    const all = [...this.#connections].filter(
      connection => !connection.isGone && connection.hostName !== connection.peerHost,
    )
    if (all.length === 0) return false
    this.random.pick(all).breakNow()
    return true
  }
}
