import { startCluster } from '#src/index.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { NodeGroup } from '../node-group.js'
import { MARKUP } from './tab.js'
import { type Defer, OTTLA, untilServing } from './target.js'

/** Node 1 is a broker and the only controller. Node 2 is a broker that can be stopped. */
interface TwoNodes {
  readonly bootstrap: string
  readonly consoleUrl: string
  readonly second: { stop(): Promise<void> }
}

export function startTwoNodes(isKafka: boolean, defer: Defer): Promise<TwoNodes> {
  return (isKafka ? startWithKafka : startOttlaNodes)(defer)
}

async function startOttlaNodes(defer: Defer): Promise<TwoNodes> {
  const kafka = await startCluster({ brokers: 1, console: true, options: { 'broker.rack': MARKUP } })
  defer(() => kafka.close())
  return { bootstrap: kafka.bootstrapServers, consoleUrl: kafka.consoleUrl!, second: await kafka.addNode() }
}

async function startWithKafka(defer: Defer): Promise<TwoNodes> {
  const nodes = await NodeGroup.start({
    name: 'console-nodes',
    listeners: { PLAINTEXT: 'PLAINTEXT' },
    nodes: [
      { kind: 'kafka', id: 1, roles: 'broker,controller', rack: MARKUP },
      { kind: 'ottla', id: 2, roles: 'broker', rack: MARKUP },
    ],
    options: ['auto.leader.rebalance.enable=false'],
  })
  defer(() => nodes.remove())
  const bootstrap = nodes.address('PLAINTEXT', 1)
  const { consoleUrl } = await startOwnConsole(bootstrap, defer)
  return { bootstrap, consoleUrl, second: { stop: () => nodes.node(2).kill() } }
}

/** Runs `ottla console`. */
export async function startOwnConsole(bootstrap: string, defer: Defer, flags: readonly string[] = []) {
  const port = await freePort(2)
  const command = [process.execPath, OTTLA, 'console', bootstrap, '--listen', `${port}`, ...flags]
  const program = new Program(`console-${port}`, command)
  defer(() => program.kill())
  const consoleUrl = `http://127.0.0.1:${port}`
  await untilServing(`${consoleUrl}/api/session`)
  return { consoleUrl, program }
}
