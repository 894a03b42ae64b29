import { join } from 'node:path'
import type { Client } from '#src/kafka-client/client.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { clientOf } from '../../support/clients/kafka-client.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory, startKafka, startOttla } from '../broker.js'
import { AUTHORIZER } from '../node-group.js'

export const OTTLA = join(projectDirectory, 'dist', 'bundle', 'main.cjs')
/** ACLs can be stored, but do not restrict the checks. */
const OVERRIDES = [AUTHORIZER, 'super.users=User:ANONYMOUS']

/** One broker with the id 1, a registry and a console without login. All areas share it, so names need a prefix. */
export interface Target {
  /** The broker is Apache Kafka, and the console is `ottla console`. */
  readonly isKafka: boolean
  readonly bootstrap: string
  readonly consoleUrl: string
  readonly registryUrl: string
  readonly client: Client
  /** Runs the command against the broker, and resolves with its output: ottla(['topics', 'create', 'a']). */
  ottla(args: readonly string[], input?: string): Promise<string>
}

/** Takes a function to call at the end, also after a failure. */
export type Defer = (cleanUp: () => unknown) => void

export async function startTarget(isKafka: boolean, defer: Defer, clusterName = ''): Promise<Target> {
  const port = await freePort(2)
  const [consoleUrl, registryUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`]
  const listeners = [`registry.listener=${port + 1}`, ...(isKafka ? [] : [`console.listener=${port}`])]
  // Apache Kafka has no registry, so it gets that of this node.
  let broker = await startOttla({ overrides: [...OVERRIDES, ...listeners, `console.cluster.name=${clusterName}`] })
  defer(broker.stop)
  if (isKafka) {
    broker = await startKafka({ overrides: OVERRIDES })
    defer(broker.stop)
    const args = ['console', broker.bootstrap, '--listen', String(port), '--registry', registryUrl]
    const program = new Program('console', [process.execPath, OTTLA, ...args])
    defer(() => program.kill())
  }
  const { bootstrap } = broker
  await untilServing(`${consoleUrl}/api/session`)
  const client = await clientOf(bootstrap)
  defer(() => client.close())
  const ottla: Target['ottla'] = async (args, input = '') =>
    (await runOrThrow(process.execPath, [OTTLA, ...args, '--bootstrap-server', bootstrap], { input })).stdout
  return { isKafka, bootstrap, consoleUrl, registryUrl, client, ottla }
}

export function untilServing(url: string): Promise<void> {
  return eventually(async () => {
    const response = await fetch(url)
    const body = await response.text()
    if (!response.ok) throw new Error(`${url}: ${response.status} ${body}`)
  }, 60_000)
}
