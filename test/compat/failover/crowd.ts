/**
 * The clients of a trial, and the history of what they were told. The programs are in clients/.
 *
 * A program reads commands from its input, and exits when the input ends:
 *
 *     send VALUE                   write VALUE to each partition of the client's topic
 *     burst PARTITION COUNT        write COUNT records of 10 kB (only the client `burst`)
 *     hold, commit                 keep the next transaction open until `commit` (only kafkajs)
 *
 * It prints lines that begin with the name of a client, which is also the name of that client's topic:
 *
 *     CLIENT ok PARTITION VALUE    the record was acknowledged, or with acks=0, written to the socket
 *     CLIENT error TEXT            the application has got an error
 *     CLIENT rejected VALUE        commit() has rejected for the transaction with this value
 *     CLIENT holding               a transaction waits for `commit`
 *     group read PARTITION VALUE OFFSET     the consumer has got a record from the topic of kafkajs
 */
import { copyFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { countPlacements, createTopic, findKeys } from '../../bench/sick/admin.js'
import type { Cluster } from '../../bench/sick/cluster.js'
import { Program } from '../../harness/program.js'
import { History } from './history.js'
import type { Plan } from './plan.js'
import { isLasting } from './scenario.js'

export const CLIENTS_FOLDER = resolve('test/compat/failover/clients')
const SEND_INTERVAL_MS = 200

export class Crowd {
  readonly history: History
  /** The last value that the clients were told to send. */
  value = 0
  readonly #programs: Program[] = []
  readonly #cluster: Cluster
  readonly #plan: Plan
  #timer: NodeJS.Timeout | undefined

  constructor(cluster: Cluster, plan: Plan) {
    this.#cluster = cluster
    this.#plan = plan
    const producers = ['kafkajs', 'transactions', 'librdkafka', 'aiokafka', 'java', 'acks0']
    if (plan.scenario.load.burstMegabytes !== undefined) producers.push('burst')
    this.history = new History(producers, countPlacements(cluster))
  }

  /** Creates the topics and starts the programs. `coordinatorId` is the node that coordinates the transactions. */
  async start(coordinatorId: number): Promise<void> {
    const { folder, programs, scenario } = this.#plan
    const { producers, partitions } = this.history
    const configs = { 'min.insync.replicas': scenario.minInsyncReplicas }
    await Promise.all(producers.map(name => createTopic(this.#cluster, name, partitions, configs, scenario.replicas)))

    const pythonClients = producers.filter(name => ['librdkafka', 'aiokafka', 'acks0', 'burst'].includes(name))
    this.#spawn('java', programs.java)
    this.#spawn('python', [programs.python, '-B', join(CLIENTS_FOLDER, 'producers.py'), ...pythonClients])

    // The safe send imports kafkajs by its name, so the program runs in a folder that has that package.
    symlinkSync(join(programs.kafkajs, 'node_modules'), join(folder, 'node_modules'))
    copyFileSync('examples/kafkajs-safe-send/send.js', join(folder, 'send.mjs'))
    copyFileSync(join(CLIENTS_FOLDER, 'kafkajs.mjs'), join(folder, 'kafkajs.mjs'))
    const [transactionalIds, groupIds] = await Promise.all([
      findKeys(this.#cluster, 'transaction', 'kafkajs'),
      findKeys(this.#cluster, 'group', 'kafkajs'),
    ])
    const ids = [transactionalIds[coordinatorId - 1]!, groupIds[this.#cluster.after(coordinatorId) - 1]!]
    const send = isLasting(scenario) ? 'safe' : 'plain'
    this.#spawn('kafkajs', [process.execPath, join(folder, 'kafkajs.mjs'), ...ids, send])
  }

  startSending(): void {
    this.#timer ??= setInterval(() => this.tell(`send ${++this.value}`), SEND_INTERVAL_MS)
  }

  stopSending(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  tell(command: string): void {
    for (const program of this.#programs) program.writeLine(command)
  }

  assertRunning(): void {
    for (const program of this.#programs) program.assertRunning()
  }

  async stop(): Promise<void> {
    this.stopSending()
    await Promise.all(this.#programs.map(program => program.stop('SIGKILL')))
  }

  #spawn(name: string, command: readonly string[]): void {
    const env = {
      FAILOVER_BOOTSTRAP: this.#cluster.bootstrap,
      FAILOVER_PARTITIONS: String(this.history.partitions),
      KAFKAJS_NO_PARTITIONER_WARNING: '1',
    }
    const options = { env, logFile: join(this.#plan.folder, `${name}.log`), niceness: 0 }
    this.#programs.push(new Program(name, command, { ...options, onLine: line => this.history.add(line) }))
  }
}
