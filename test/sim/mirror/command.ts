import { Client } from '#src/kafka-client/client.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import type { SimConnection } from '../connection.js'
import type { Lane } from '../network.js'
import { SimProcess } from '../process.js'
import type { MirrorWorld } from './world.js'

/** The machines on which commands run. */
export const COMMAND_HOSTS = ['tools1', 'tools2']
const TIMEOUT_MS = 4000
/** The scheduler needs a finite time at which a frozen process continues. */
const FOREVER_MS = 1e9

/** The process of a command, which can be killed, interrupted and frozen. */
export class Command {
  readonly process: SimProcess
  readonly target: Client
  /** Null while the process runs. */
  outcome: 'done' | 'killed' | Failure | null = null
  /** The process freezes when it sends a request for which this returns true. That request arrives when it wakes. */
  freezesAt: ((apiKey: number) => boolean) | null = null
  readonly #world: MirrorWorld
  readonly #interrupt = new AbortController()
  #heldLane: Lane | null = null

  constructor(world: MirrorWorld, name: string, work: (command: Command) => Promise<void>) {
    this.#world = world
    this.process = new SimProcess(name, () => this.kill())
    const network = world.target.network.port(world.target.randomOf(name).pick(COMMAND_HOSTS), this.process)
    const security = { tls: null, mechanism: null }
    const settings = { bootstrap: world.target.bootstrap, security, clientId: name, timeoutMs: TIMEOUT_MS, network }
    this.target = new Client(settings, reason => world.target.debug(name, 'retries', reason))
    const { onSent } = world.target.network
    world.target.network.onSent = (connection, bytes) => {
      onSent?.(connection, bytes)
      if (connection.process === this.process) this.#sending(connection, bytes)
    }
    world.target.note(name, 'starts')
    void world.target.spawn(this.process, async () => {
      try {
        await work(this)
        this.#end('done')
      } catch (error) {
        // Any other error is a bug of the command.
        if (!(error instanceof Failure)) throw error
        this.#end(error)
      }
    })
  }

  get signal(): AbortSignal {
    return this.#interrupt.signal
  }

  get isFrozen(): boolean {
    return this.process.busyUntil > this.#world.target.scheduler.now
  }

  get isActive(): boolean {
    return this.outcome === null && !this.isFrozen
  }

  /** SIGKILL, now or just before a later request to the target. */
  kill(requests = 0): void {
    if (requests > 0) this.process.dieAtEffect = this.process.effects + requests
    else this.#end('killed')
  }

  /** SIGINT. */
  interrupt(): void {
    const abort = () => this.#interrupt.abort(new Failure('interrupted', Status.INTERRUPTED))
    this.#world.target.scheduler.after(0, this.process, 'signal', abort)
  }

  freeze(): void {
    const { now } = this.#world.target.scheduler
    this.#world.target.note(this.process.name, 'freezes')
    this.freezesAt = null
    this.#world.hadFrozenCommand = true
    this.process.block(now, now + FOREVER_MS)
  }

  wake(): void {
    const { scheduler } = this.#world.target
    this.freezesAt = null
    if (!this.isFrozen) return
    this.#world.target.note(this.process.name, 'wakes')
    const lane = this.#heldLane
    this.#heldLane = null
    if (lane !== null) {
      const { held } = lane
      lane.held = null
      for (const arrive of held!) arrive()
    }
    this.process.wake(scheduler.now)
    scheduler.hurry(this.process)
  }

  #sending({ peer }: SimConnection, bytes: Buffer): void {
    if (peer.incoming.held !== null || bytes.length < 6 || !this.freezesAt?.(bytes.readInt16BE(4))) return
    this.#world.count('command: request held back', `API ${bytes.readInt16BE(4)} of ${this.process.name}`)
    this.#heldLane = peer.incoming
    peer.incoming.held = []
    this.freeze()
  }

  #end(outcome: NonNullable<Command['outcome']>): void {
    if (this.outcome !== null) return
    this.outcome = outcome
    this.process.isDead = true
    this.#world.target.network.processDied(this.process)
    this.#world.target.note(this.process.name, `ends: ${outcome}`)
  }
}
