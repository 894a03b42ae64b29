import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { clusterProfile } from '#src/config/profiles.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { type SuiteContext, temporaryFolder } from '../harness/checks.js'
import { type Properties, TestNode } from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import type { Program } from '../harness/program.js'
import { kafkaTimingProfile } from '../support/kafka-timing.js'
import type { Holdings, Question } from './probe.js'

export const HOST = '127.0.0.1'
export const HTTP_TOKEN = 'the-token-of-the-metrics'
export const NODE_IDS = [1, 2, 3]
/**
 * The expiry time of producers, transactional ids, members, offsets and tokens. One minute is the minimum for
 * offsets.retention.minutes.
 */
export const EXPIRY_MS = 60_000

const CLUSTER_ID = 'b3R0bGEtc29hay0wMDAwMQ'
/** Each node has a port for each of these, in this order. */
const LISTENERS = ['PLAINTEXT', 'SASL_SSL', 'CONTROLLER', 'http', 'registry'] as const
const CHECK_MS = 5000

/**
 * These flags make V8's memory usage stable. V8 frees buffers during a collection. It does not recompile hot functions,
 * which would look like a leak, and it does not discard cold ones, which would hide a leak.
 */
const V8_FLAGS = [
  '--expose-gc',
  '--no-concurrent-array-buffer-sweeping',
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-lazy-feedback-allocation',
  '--no-flush-bytecode',
]
const NODE_FLAGS = [...V8_FLAGS, '--import', new URL('./probe.js', import.meta.url).href]
const VIRTUAL_NODES = fileURLToPath(new URL('./virtual-nodes.js', import.meta.url))

const each = (value: number, names: readonly string[]) => Object.fromEntries(names.map(name => [name, value]))
const ofGroups = (name: string) => ['consumer', 'share', 'streams'].map(type => `group.${type}.${name}`)

const SHORT_EXPIRY = {
  ...each(EXPIRY_MS, [
    'log.retention.ms',
    'producer.id.expiration.ms',
    'transactional.id.expiration.ms',
    'delegation.token.expiry.time.ms',
    ...ofGroups('session.timeout.ms'),
  ]),
  ...each(CHECK_MS, [
    'producer.id.expiration.check.interval.ms',
    'transaction.remove.expired.transaction.cleanup.interval.ms',
    'delegation.token.expiry.check.interval.ms',
    'offsets.retention.check.interval.ms',
    'share.coordinator.state.topic.prune.interval.ms',
    'share.coordinator.cold.partition.snapshot.interval.ms',
    'log.initial.task.delay.ms',
    'log.retention.check.interval.ms',
    'log.roll.ms',
    'metadata.max.retention.ms',
    'log.segment.delete.delay.ms',
    'log.cleaner.backoff.ms',
    'log.cleaner.delete.retention.ms',
    'metadata.log.segment.ms',
    'metadata.log.max.snapshot.interval.ms',
  ]),
  ...each(0, [...ofGroups('assignment.interval.ms'), 'log.cleaner.min.cleanable.ratio']),
  ...each(1, ['offsets.topic.num.partitions', 'transaction.state.log.num.partitions']),
  'share.coordinator.state.topic.num.partitions': 1,
  'offsets.retention.minutes': EXPIRY_MS / 60_000,
  // An abandoned fetch session stays until another one needs its slot, as in Kafka.
  'max.incremental.fetch.session.cache.slots': 10,
}

/** Long timeouts, so that neither a busy machine nor a jump of the virtual clock makes a node look dead. */
const PATIENCE = {
  // Disable the idle timeout, because it would hide leaked connections by closing them.
  'connections.max.idle.ms': 2 ** 31 - 1,
  ...each(600_000, [
    'controller.quorum.fetch.timeout.ms',
    'broker.session.timeout.ms',
    'replica.lag.time.max.ms',
    'replica.socket.timeout.ms',
  ]),
  ...each(60_000, [
    'controller.quorum.request.timeout.ms',
    'offsets.commit.timeout.ms',
    'share.coordinator.write.timeout.ms',
  ]),
}

const JOURNAL_BYTES_MAX = 4096 + 128 * 1024 * 1024

export interface Sample extends Holdings {
  readonly files: number
  readonly fileBytes: number
}

/**
 * Three nodes outside the clients' process.
 * They run as three `ottla start`, or in one process with a virtual clock.
 */
export class SoakNodes {
  readonly folder: string
  readonly authority = CertificateAuthority.create({ now: Date.now(), days: 30 })
  /** The errors that the nodes have logged. */
  readonly errors: string[] = []
  /** The time of the nodes at the start of the current round. */
  wallTime = Date.now()
  readonly #isVirtual: boolean
  /** The nodes that have a process. With a virtual clock, the process of the first one runs all three. */
  #hosts: TestNode[] = []
  #firstPort = 0

  constructor(context: SuiteContext, isVirtual: boolean) {
    this.folder = temporaryFolder(context, 'soak')
    context.defer(() => Promise.all(this.#hosts.map(node => node.kill())))
    this.#isVirtual = isVirtual
  }

  port(nodeId: number, listener: (typeof LISTENERS)[number]): number {
    return this.#firstPort + (nodeId - 1) * LISTENERS.length + LISTENERS.indexOf(listener)
  }

  /** Resolves when all nodes are ready. The nodes stop by themselves if this process ends. */
  async start(): Promise<void> {
    this.#firstPort = await freePort(NODE_IDS.length * LISTENERS.length)
    const nodes = NODE_IDS.map(id => this.#createNode(id))
    for (const node of nodes) node.configure(this.#propertiesOf(node, nodes))
    this.#hosts = this.#isVirtual ? nodes.slice(0, 1) : nodes
    if (this.#isVirtual) {
      nodes[0]!.command = [process.execPath, ...NODE_FLAGS, VIRTUAL_NODES, CLUSTER_ID, ...nodes.map(node => node.file)]
    }
    for (const node of this.#hosts) node.launch()
    await Promise.all(this.#processes.map(child => receive(child, nodes.length / this.#hosts.length)))
  }

  /** Lets time pass until `roundMs` after the start of the round, and begins the next round. */
  async endRound(roundMs: number): Promise<void> {
    if (this.#isVirtual) {
      this.wallTime = (await ask<{ wallTime: number }>(this.#processes[0]!, { skipMs: roundMs })).wallTime
    } else {
      await sleep(Math.max(0, this.wallTime + roundMs - Date.now()))
      this.wallTime = Date.now()
    }
  }

  /**
   * Measures the resource usage of all nodes together.
   * If `snapshot` is a path, writes a heap snapshot of the first process there.
   */
  async measure(snapshot: string | null): Promise<Sample> {
    const questions = this.#processes.map((_, index): Question => ({ snapshot: index === 0 ? snapshot : null }))
    const all = await Promise.all(this.#processes.map((child, index) => ask<Holdings>(child, questions[index]!)))
    const sum = (name: keyof Holdings) => all.reduce((total, one) => total + one[name], 0)
    const sizes = sizesIn(this.folder)
    return {
      heap: sum('heap'),
      external: sum('external'),
      resident: sum('resident'),
      cpuMs: sum('cpuMs'),
      descriptors: sum('descriptors'),
      files: sizes.length,
      fileBytes: sizes.reduce((total, size) => total + size, 0),
    }
  }

  get #processes(): Program[] {
    return this.#hosts.map(node => node.program)
  }

  #createNode(id: number): TestNode {
    return new TestNode({
      ...{ id, folder: this.folder, host: HOST, port: this.port(id, 'PLAINTEXT'), niceness: 0, hasChannel: true },
      name: this.#isVirtual ? 'soak-nodes' : `soak-node-${id}`,
      listeners: { PLAINTEXT: 'PLAINTEXT', SASL_SSL: 'SASL_SSL', CONTROLLER: 'PLAINTEXT' },
      nodeFlags: NODE_FLAGS,
      ottlaFlags: ['--cluster-id', CLUSTER_ID, '--log-level', 'warn', '--log-format', 'json'],
      onLine: line => /"level":(50|60)/.test(line) && this.errors.push(line),
    })
  }

  #propertiesOf(node: TestNode, voters: readonly TestNode[]): Properties {
    const { key, chain } = this.authority.issue({ name: 'node', hosts: [HOST], now: Date.now(), days: 30 })
    return {
      ...clusterProfile(NODE_IDS.length),
      ...kafkaTimingProfile,
      ...SHORT_EXPIRY,
      ...PATIENCE,
      ...node.placeIn(voters),
      ...(!this.#isVirtual && { 'log.dir.io.mode': 'adaptive', 'log.dir.stall.timeout.ms': 0 }),
      'http.listener': `${HOST}:${this.port(node.id, 'http')}`,
      'http.token': HTTP_TOKEN,
      'registry.listener': `${HOST}:${this.port(node.id, 'registry')}`,
      'http.login.listener.name': 'PLAINTEXT',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': key,
      'ssl.keystore.certificate.chain': chain,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
      'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config':
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'super.users': 'User:ANONYMOUS',
      'delegation.token.secret.key': 'the secret of the tokens',
    }
  }
}

function ask<T>(program: Program, message: object): Promise<T> {
  program.assertRunning()
  program.child.send(message)
  return receive(program, 1)
}

/** Resolves with the last of the next `count` messages. */
function receive<T>(program: Program, count: number): Promise<T> {
  const { child } = program
  return new Promise((resolve, reject) => {
    let left = count
    const onExit = (status: number | null) =>
      reject(new Error(`a node has ended with status ${status}\n${program.lastLines()}`))
    const onMessage = (message: unknown) => {
      if (--left > 0) return
      child.off('exit', onExit).off('message', onMessage)
      resolve(message as T)
    }
    child.once('exit', onExit).on('message', onMessage)
  })
}

/** Returns the size of each file below a path, and 0 for each folder. The nodes may delete files meanwhile. */
function sizesIn(path: string): number[] {
  // Count these files as at least 64 KiB. They grow with each commit and are reset at that size, which is not a leak.
  if (/quorum-(committed|synced)$/.test(path)) return [Math.max(statSync(path).size, 64 * 1024)]
  try {
    const stats = statSync(path)
    // The journal grows with the load and is removed from time to time. Only bytes beyond its limit would be a leak.
    if (path.endsWith('/journal')) return [Math.max(0, stats.size - JOURNAL_BYTES_MAX)]
    return stats.isDirectory() ? [0, ...readdirSync(path).flatMap(name => sizesIn(join(path, name)))] : [stats.size]
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}
