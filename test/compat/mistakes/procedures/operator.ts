import assert from 'node:assert/strict'
import { existsSync, renameSync } from 'node:fs'
import { describeEnd, type Finished } from '../../../harness/process.js'
import { responds } from '../../../harness/wire.js'
import { commandsFor } from '../../../src/cli/admin/run.js'
import { eventually } from '../../../support/wait.js'
import { exited, PATIENCE_MS, type Site } from '../site.js'
import { ClusterLedger, type IsStated, type RunClient } from './ledger.js'

const USAGE = 2
const POLL_MS = 500

/** A command has failed, or a node has not started. The operator sees that, and takes no further step. */
export class Refusal extends Error {
  override readonly name = 'Refusal'
}

/** The person who follows a procedure, and answers each question with yes. */
export class Operator {
  readonly site: Site
  readonly ledger = new ClusterLedger((line, input) => this.runClient(line, input))
  /** The text of all questions that were accepted with `confirm`. */
  questions = ''
  /** Whether the applications write to the topic `orders` after each step. */
  areClientsRunning = true
  /** The nodes that the applications use; null for all that run. */
  clientNodes: readonly number[] | null = null
  patienceMs = PATIENCE_MS
  #removedDisks = 0

  /** Where the operator's commands run. */
  runCommand = (words: readonly string[]): Promise<Finished> => this.site.attempt(words)

  /** The applications run in the process of the test, which saves most of its time. */
  runClient: RunClient = async (line, input = '') => {
    const nodes = this.site.nodes.filter(({ id, isRunning }) => isRunning && (this.clientNodes?.includes(id) ?? true))
    if (nodes.length === 0) return { code: 1, stdout: '', stderr: 'No node runs.' }
    const { run } = commandsFor({ bootstrapServers: nodes.map(({ address }) => address).join() })
    const { status, stdout, stderr } = await run(line, { input })
    return { code: Number(status), stdout, stderr }
  }

  constructor(site: Site) {
    this.site = site
  }

  /** Runs a command. `line` is split at its spaces, and `paths` are appended as they are. */
  async ottla(line: string, ...paths: string[]): Promise<string> {
    const finished = await this.runCommand([...line.split(' '), ...paths])
    // A person answers within one run, but `confirm` needs two, and more partitions may go offline between them. With
    // --yes, the election prints the question that this run would have asked.
    if (line.endsWith('--unclean --yes')) this.questions += finished.stdout
    if (finished.code === 0) return finished.stdout
    const text = `ottla ${line} ${describeEnd(finished)}`
    assert.notEqual(finished.code, USAGE, text)
    throw new Refusal(text)
  }

  /** Reads the question of a command, and agrees. Without a terminal, the question ends with a hint at --yes. */
  async confirm(line: string, ...paths: string[]): Promise<void> {
    const { code, stderr } = await this.runCommand([...line.split(' '), ...paths])
    if (code === 0) return
    if (!stderr.includes('add --yes')) throw new Refusal(`ottla ${line}: ${stderr}`)
    this.questions += stderr
    await this.ottla(`${line} --yes`, ...paths)
  }

  /** Like `systemctl start`: it does not wait, and leaves a running node alone. */
  launch(...ids: number[]): void {
    for (const node of ids.map(id => this.site.node(id))) if (!node.isRunning) node.launch()
  }

  /** Launches the nodes, and waits until they serve clients. */
  async start(...ids: number[]): Promise<void> {
    this.launch(...ids)
    for (const id of ids) await this.waitForNode(id, () => responds(this.site.node(id).address))
  }

  async waitForNode(id: number, isReady: () => Promise<boolean>, timeoutMs = this.patienceMs): Promise<void> {
    const node = this.site.node(id)
    await this.waitFor(`node ${id} to be ready`, async () => !node.isRunning || (await isReady()), timeoutMs)
    if (node.isRunning) return
    await exited(node)
    throw new Refusal(`node ${id} has ended: ${node.output.trimEnd().split('\n').at(-1)}`)
  }

  waitFor(what: string, isDone: () => Promise<boolean>, timeoutMs = this.patienceMs): Promise<void> {
    const check = async () => {
      if (!(await isDone())) throw new Refusal(`waited in vain for ${what}`)
    }
    return eventually(check, timeoutMs, POLL_MS)
  }

  waitUntilInSync(): Promise<void> {
    return this.waitFor('all replicas', async () => {
      const { stdout } = await this.runClient('topics list --json')
      return stdout.includes('"ok"') && !/offline|under-/.test(stdout)
    })
  }

  /** Takes a disk out for good. A process that still runs keeps its open files, as after a lazy unmount. */
  removeDisk(path: string): void {
    if (existsSync(path)) renameSync(path, `${path}.removed-${this.#removedDisks++}`)
  }

  /** The machines are gone. Their replacements have the same files and empty disks. */
  async destroy(...ids: number[]): Promise<void> {
    await this.site.kill(...ids)
    for (const id of ids) this.removeDisk(this.site.node(id).data)
  }

  /** Creates the topic `solo`, which has one replica of each partition. Only an unclean election may give it up. */
  createSolo(partitions: number): Promise<void> {
    return this.ledger.create('solo', partitions, 1, statedByElection('solo'))
  }
}

/** The question of an unclean election gives up a partition from the offset that it names. */
export function statedByElection(topic: string): IsStated {
  return (questions, partition, offset) => {
    const statement = `^${topic}-${partition}: .*\\n(?:  .*\\n)*?  All records from offset (\\d+) on are lost`
    return offset >= Number(new RegExp(statement, 'm').exec(questions)?.[1] ?? Infinity)
  }
}
