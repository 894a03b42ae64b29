import assert from 'node:assert/strict'
import type { MirrorStatus, Promotion } from '#src/tools/mirror/types.js'
import { textOf } from '#src/tools/transfer/report.js'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { type Finished, outputOf, run } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../backup/partition-client.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { builtOttla } from '../mixed/programs.js'
import { ToolServer } from '../tool-server.js'

const POLL_MS = 250

/** Runs `ottla` with the words of the line for a cluster. */
export function attempt(cluster: MixedCluster, line: string): Promise<Finished> {
  return run(process.execPath, [builtOttla(), ...line.split(' '), '-b', cluster.allAddresses])
}

/** Like `attempt`, but the status must be 0. Returns the standard output. */
export async function ottla(cluster: MixedCluster, line: string): Promise<string> {
  return outputOf(`ottla ${line}`, await attempt(cluster, line))
}

/** Apache Kafka, three nodes of Ottla, and the mirror between them. */
export class ClusterPair {
  readonly source: MixedCluster
  readonly target: MixedCluster
  readonly tools = new ToolServer()
  readonly #context: SuiteContext
  #mirror: Program | null = null

  constructor(source: MixedCluster, target: MixedCluster, context: SuiteContext) {
    this.source = source
    this.target = target
    this.#context = context
    context.defer(() => source.remove())
    context.defer(() => this.#mirror?.stop('SIGKILL'))
    context.defer(() => this.tools.end())
  }

  get mirror(): Program {
    return this.#mirror ?? assert.fail('no mirror was started')
  }

  startMirror(): void {
    const args = ['mirror', this.source.allAddresses, '-b', this.target.allAddresses]
    this.#mirror = new Program('mirror', [process.execPath, builtOttla(), ...args])
  }

  async killSource(): Promise<void> {
    await Promise.all(this.source.nodes.map(node => node.kill()))
  }

  /** Creates topics in the source. Retries, because a new cluster refuses them until its brokers have registered. */
  async createTopics(line: string): Promise<void> {
    await eventually(() => ottla(this.source, `topics create ${line}`), SETTLE_MS)
  }

  /** Repeats `expect` until it passes. Fails at once if the mirror ends. */
  async untilMirrored(expect: () => Promise<void>): Promise<void> {
    await eventually(async () => this.mirror.isRunning && (await expect()), SETTLE_MS, POLL_MS)
    this.mirror.assertRunning()
  }

  /** Waits until `mirror status` says that the first copy is finished, and has no problem. */
  untilFollowing(): Promise<void> {
    return this.untilMirrored(async () => {
      const [status]: MirrorStatus[] = JSON.parse(await ottla(this.target, 'mirror status --json'))
      assert.equal(status?.state, 'following')
    })
  }

  async promote(): Promise<Promotion> {
    const { code, stdout, stderr } = await attempt(this.target, 'mirror promote --yes --json')
    assert(code === 0 || code === 4, stderr)
    const { missingDetails: missing, ...rest } = JSON.parse(stdout)
    const promotion: Promotion = { ...rest, missing }
    assert.equal(code, promotion.missing.length + promotion.unprovenProducers.length > 0 ? 4 : 0, stderr)
    const lines = [...missing.map(textOf), `${promotion.abortedTransactions} parts of transactions were aborted`]
    for (const line of lines) process.stdout.write(`     ${line}\n`)
    return promotion
  }

  check(name: string, body: () => Promise<void>): Promise<void> {
    return check(this.#context, name, body)
  }

  step(name: string, body: () => Promise<void>): Promise<void> {
    return step(this.#context, name, body)
  }
}
