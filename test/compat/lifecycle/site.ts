import assert from 'node:assert/strict'
import { appendFileSync } from 'node:fs'
import { Metadata } from '#protocol/messages/metadata.js'
import type { Replicas } from '../../chaos/finish.js'
import type { TestNode } from '../../harness/node.js'
import { describeEnd, type Finished, outputOf, type RunOptions, run } from '../../harness/process.js'
import { askAddress } from '../../support/cluster-client.js'
import { assertInSync, describeQuorum } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { type Load, SETTLE_MS } from './load.js'
import { dynamicOptionsOf, isMoving, type MetadataLog, partitionsOf, readMetadataLog } from './metadata-log.js'

export const MIN_ISR = 2
const COMMAND_MS_MAX = 600_000

/** A cluster under load, and the command with which its operator works. */
export class Site {
  readonly cluster: MixedCluster
  readonly load: Load
  /** The command of this version. */
  readonly program: string
  /** Gets each command with its output. */
  readonly #transcript: string

  constructor(cluster: MixedCluster, load: Load, program: string, transcript: string) {
    this.cluster = cluster
    this.program = program
    this.#transcript = transcript
    this.load = load
  }

  get running(): readonly TestNode[] {
    return this.cluster.nodes.filter(node => node.isRunning)
  }

  /** Runs a command with the addresses of all nodes, also of those that do not run. */
  async run(args: readonly string[], options: RunOptions = {}): Promise<Finished> {
    const startedAt = new Date()
    const all = [this.program, ...args, '-b', this.cluster.allAddresses]
    const finished = await run(process.execPath, all, { timeoutMs: COMMAND_MS_MAX, ...options })
    const end = `[${finished.code ?? finished.signal} after ${Date.now() - startedAt.getTime()} ms]`
    const { stdout, stderr } = finished
    appendFileSync(
      this.#transcript,
      `${startedAt.toISOString()} $ ottla ${args.join(' ')}\n${stdout}${stderr}${end}\n\n`,
    )
    return finished
  }

  /** Runs a command that must succeed. Returns its output. */
  async ottla(...args: readonly (string | number)[]): Promise<string> {
    return outputOf(`ottla ${args.join(' ')}`, await this.run(args.map(String)))
  }

  /** Runs a command that must exit with status 1 and say this. */
  async refused(says: RegExp, ...args: readonly (string | number)[]): Promise<void> {
    const finished = await this.run(args.map(String))
    assert.equal(finished.code, 1, `ottla ${args.join(' ')} ${describeEnd(finished)}`)
    assert.match(finished.stdout + finished.stderr, says)
  }

  /** Stops a node as soon as the command allows it. Nothing else waits, so a wrong answer shows in the ISRs. */
  async stopSafely(node: TestNode): Promise<void> {
    await this.ottla('cluster', 'safe-to-stop', node.id, '--wait')
    await node.stop()
  }

  async metadata(): Promise<MetadataLog> {
    return readMetadataLog(await this.cluster.quorumLeader())
  }

  /** Returns a function that lists the nodes with a replica of a partition. */
  async holders(): Promise<Replicas['holders']> {
    const { topics } = (await this.metadata()).image
    return (topic, partition) => topics.partition(topic, partition)!.replicas.map(id => this.cluster.node(id))
  }

  /** The high watermark of the metadata log. */
  async committedOffset(): Promise<number> {
    return Number((await describeQuorum((await this.cluster.quorumLeader()).controllerAddress))!.highWatermark)
  }

  /** The voters, with the ids of their directories. */
  async voters(): Promise<{ readonly id: number; readonly directoryId: string }[]> {
    const { controllerAddress } = await this.cluster.quorumLeader()
    const { currentVoters } = (await describeQuorum(controllerAddress))!
    const voters = currentVoters.map(({ replicaId: id, replicaDirectoryId: directoryId }) => ({ id, directoryId }))
    return voters.sort((a, b) => a.id - b.id)
  }

  /** Resolves when each running node knows all others, and reports all replicas as in sync. */
  async untilInSync(): Promise<void> {
    await eventually(async () => {
      for (const { id, address } of this.running) {
        assertInSync(id, await askAddress(address, Metadata, { topics: null }, 12), this.running.length)
      }
    }, SETTLE_MS)
  }

  /**
   * Runs one operation, and checks what must hold after each: nothing moves any more, no option has changed (so there
   * is no throttle or cordon), no partition had too few replicas in sync, and all clients go on. Returns the longest
   * pause of a writer, and the remark of the operation if it has one.
   */
  async operate(operation: () => Promise<unknown>): Promise<string> {
    const before = await this.metadata()
    const since = performance.now()
    const remark = await operation()
    const { image } = await this.metadata()
    assert.deepEqual(partitionsOf(image).filter(isMoving), [])
    assert.deepEqual(dynamicOptionsOf(image), dynamicOptionsOf(before.image))
    await this.untilInSync()
    await this.load.untilProgress()
    assert.deepEqual(await this.belowMinIsr(before.end), [])
    return `longest pause of writes: ${this.load.longestPause(since)} ms${typeof remark === 'string' ? `; ${remark}` : ''}`
  }

  /** The states without a leader or with too few replicas in sync that partitions had from this offset on. */
  async belowMinIsr(from: number): Promise<string[]> {
    return (await this.metadata()).changes
      .filter(({ offset, after }) => offset >= from && (after.isr.length < MIN_ISR || after.leader < 0))
      .map(({ offset, topic, partition, after: { leader, isr, replicas } }) => {
        return `${topic}-${partition} at offset ${offset}: leader ${leader}, in sync ${isr} of ${replicas}`
      })
  }
}
