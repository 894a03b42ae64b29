import { devNull } from 'node:os'
import { Readable, Writable } from 'node:stream'
import { electUncleanLeaders } from '#src/cli/admin/elections/unclean.js'
import { remove as removeNodes } from '#src/cli/admin/nodes/remove.js'
import { safeToStop } from '#src/cli/admin/nodes/safe-to-stop.js'
import { add as addVoter, remove as removeVoter } from '#src/cli/admin/nodes/voters.js'
import { AdminSession, reportFailure } from '#src/cli/admin/session.js'
import { type Stdio, Terminal } from '#src/cli/admin/terminal.js'
import { recoverQuorum } from '#src/cli/recovery/recover-quorum.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import type { SimNode } from '../node.js'
import { SimProcess } from '../process.js'
import type { World } from '../world.js'

const TIMEOUT_MS = 6000
const HOST = 'operator'

/** Runs the real commands over the simulated network, and says yes to their questions. Each tells if it succeeded. */
export class Commands {
  readonly #world: World
  readonly #process = new SimProcess(HOST, () => {})

  constructor(world: World) {
    this.#world = world
    world.network.addHost(HOST)
  }

  /** `onQuestion` gets the partitions for which the command has announced a loss, before it elects. */
  electUnclean(topics: readonly string[], onQuestion: (partitions: string[]) => void = () => {}): Promise<boolean> {
    return this.#run(
      `elect-leaders --unclean ${topics.join(' ')}`,
      session => electUncleanLeaders(session, { unclean: true }, topics),
      lines => onQuestion(lines.flatMap(line => /^(\S+): node \d+ would lead/.exec(line)?.[1] ?? [])),
    )
  }

  addVoter({ id }: SimNode): Promise<boolean> {
    return this.#run(`add-voter ${id}`, session => addVoter(session, {}, id))
  }

  removeVoter({ id }: SimNode): Promise<boolean> {
    return this.#run(`remove-voter ${id}`, session => removeVoter(session, {}, id))
  }

  remove({ id }: SimNode): Promise<boolean> {
    return this.#run(`remove ${id}`, session => removeNodes(session, {}, [id]))
  }

  safeToStop({ id }: SimNode): Promise<boolean> {
    return this.#run(`safe-to-stop ${id}`, session => safeToStop(session, { acceptDowntime: true }, [id]))
  }

  /** Runs on the machine of the node, with its options and its disk. */
  async recoverQuorum(node: SimNode, lostNodes: readonly SimNode[]): Promise<boolean> {
    const lost = lostNodes.map(({ id }) => id).join(',')
    this.#world.note(HOST, `node ${node.id}$ ottla recover-quorum --lost ${lost}`)
    const options = { override: Object.fromEntries(node.properties), lost, yes: true }
    const network = this.#world.network.port(node.hostName, this.#process)
    const status = await recoverQuorum(devNull, options, this.#stdio(), node.disk, network)
    return this.#ended('recover-quorum', status)
  }

  async #run(
    commandLine: string,
    command: (session: AdminSession) => Promise<void>,
    onQuestion: (lines: readonly string[]) => void = () => {},
  ): Promise<boolean> {
    this.#world.note(HOST, `$ ottla cluster ${commandLine}`)
    const session = this.#openSession()
    session.confirm = async (action, _data, lines) => {
      for (const line of [...lines, `${action}? yes`]) session.terminal.note(line)
      onQuestion(lines)
      return true
    }
    const name = commandLine.split(' ')[0]!
    try {
      await command(session)
      return this.#ended(name, Status.OK)
    } catch (error) {
      // Any other error is a bug of the command.
      if (!(error instanceof Failure)) throw error
      return this.#ended(name, reportFailure(session.terminal, error))
    } finally {
      session.close()
    }
  }

  #ended(name: string, status: number): boolean {
    this.#world.coverage.count(`command: ${name}${status === Status.OK ? '' : ' refused or failed'}`)
    return status === Status.OK
  }

  #openSession(): AdminSession {
    const { bootstrap, network } = this.#world
    const target = {
      settings: {
        bootstrap,
        security: { tls: null, mechanism: null },
        clientId: HOST,
        timeoutMs: TIMEOUT_MS,
        network: network.port(HOST, this.#process),
      },
      properties: new Map(),
      profile: null,
      commandConfig: undefined,
      namesRegistry: false,
      registry: async () => null,
    }
    return new AdminSession(target, new Terminal(this.#stdio()), { timeout: TIMEOUT_MS })
  }

  /** The output goes to the trace. */
  #stdio(): Stdio {
    const output = new Writable({
      write: (chunk, _encoding, done) => {
        for (const line of String(chunk).trimEnd().split('\n')) this.#world.note(HOST, line)
        done()
      },
    })
    return { stdin: Readable.from([]), stdout: output, stderr: output }
  }
}
