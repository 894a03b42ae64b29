import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { oracleScript, stopKafka } from '../broker.js'
import { javaPackages } from '../cache.js'
import { killAndWait, NODES, OVERRIDES, type StartedCluster, untilNodeResponds } from './started.js'

/** The script uses this id for every cluster. */
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'

/** Starts three nodes of Apache Kafka, to validate the checks themselves. */
export async function startKafkaCluster(): Promise<StartedCluster> {
  await javaPackages()
  const folder = mkdtempSync(join(tmpdir(), 'ottla-cluster-kafka-'))
  const port = await freePort(30)
  const addresses = NODES.map(node => `localhost:${port + 10 * node}`)
  const settings = ['default.replication.factor=3', 'min.insync.replicas=2', ...OVERRIDES]
  const flags = settings.flatMap(setting => ['--set', setting])
  const pidOf = (node: number) => Number(readFileSync(join(folder, `node-${node + 1}`, 'pid'), 'utf8'))
  const startAll = async () => {
    const args = [oracleScript, 'start', '--nodes', '3', '--port', String(port), '--dir', folder, ...flags]
    await runOrThrow('bash', args, { timeoutMs: 900_000 })
    for (const address of addresses) await untilNodeResponds(address)
  }
  await startAll().catch(error => {
    process.stdout.write(`see ${folder}\n`)
    throw error
  })
  return {
    name: 'Apache Kafka',
    addresses,
    logFile: join(folder, 'node-1', 'out'),
    kill: node => killAndWait(pidOf(node)),
    erase: async node => {
      const home = join(folder, `node-${node + 1}`)
      rmSync(join(home, 'data'), { recursive: true })
      const format = ['format', '-t', CLUSTER_ID, '-c', join(home, 'server.properties')]
      await runOrThrow('bash', [oracleScript, 'tool', 'storage', ...format])
    },
    start: async node => {
      const home = join(folder, `node-${node + 1}`)
      const { stdout } = await runOrThrow('bash', [oracleScript, 'classpath'], { env: { KAFKA: 'core' } })
      const args = ['-Xmx1G', '-cp', stdout.trim(), 'kafka.Kafka', join(home, 'server.properties')]
      const child = spawn('java', args, { stdio: 'ignore' })
      writeFileSync(join(home, 'pid'), String(child.pid))
      await untilNodeResponds(addresses[node]!)
    },
    stop: () => stopKafka(folder, 'SIGTERM'),
    startAll,
    remove: async () => {
      await stopKafka(folder, 'SIGKILL')
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
