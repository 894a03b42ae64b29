import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import type { BrokerPorts } from '#src/broker/ports.js'
import { clusterProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import { type Logger, silentLogger } from '#src/runtime/logger.js'
import { nodeProviderSources } from '#src/runtime/node/system-properties.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { createDataControls } from '#src/testing/controls/data/data-controls.js'
import { EmbeddedSecurity } from '#src/testing/embedded-security.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import type { BrokerOptions } from '#src/testing/option-texts.js'
import type { SecurityOptions } from '#src/testing/security-options.js'

/** For waits that must succeed, also on a slow machine. */
export const PATIENT = { timeout: '60s' } as const

/** Starts nodes whose `Broker` objects the test can use. Node 1 is also the controller. They end with the test. */
export async function ownNodes(
  t: TestContext,
  count: number,
  options: BrokerOptions = {},
  secured: SecurityOptions = {},
  changedPorts: Partial<BrokerPorts> = {},
) {
  const directory = makeTemporaryDirectory()
  const security = new EmbeddedSecurity(secured)
  await security.prepare()
  const nodes: Broker[] = []
  const warnings: string[] = []
  const logger: Logger = { ...silentLogger, warn: (_, message) => void warnings.push(message), child: () => logger }
  const start = async (nodeId: number): Promise<void> => {
    const controller = nodeId === 1 ? 0 : nodes[0]!.listeners.find(({ kind }) => kind === 'controller')!.port
    const profile = {
      ...clusterProfile(count),
      'node.id': String(nodeId),
      'process.roles': nodeId === 1 ? 'broker,controller' : 'broker',
      listeners: `${security.brokerListeners('127.0.0.1', 0)}${nodeId === 1 ? ',CONTROLLER://127.0.0.1:0' : ''}`,
      'log.dirs': join(directory.path, String(nodeId)),
    }
    const loaded = brokerConfigFrom({
      ...singleNodeOptions(
        security.optionsWith({ ...options, 'controller.quorum.voters': `1@127.0.0.1:${controller}` }),
        profile,
      ),
      sources: nodeProviderSources(),
    })
    if (!loaded.ok) throw new Error(loaded.lines.join('\n'))
    const ports = { ...embeddedPorts(true), logger, ...changedPorts }
    const choices = { clusterId: 'MkU3OEVBNTcwNTJENDM2Qg', quorum: { kind: 'static' }, ignoreFormatted: true } as const
    format(buildFormatOptions(loaded.config, choices), {
      disk: ports.disk,
      wallTime: Date.now,
      uuid: () => ports.random.uuid(),
    })
    nodes[nodeId - 1] = createBroker(loaded.config, ports)
    await nodes[nodeId - 1]!.start()
  }
  t.after(async () => {
    for (const node of nodes) node.abandon()
    await directory.remove()
  })
  for (let nodeId = 1; nodeId <= count; nodeId++) await start(nodeId)
  const addresses = () => nodes.filter(node => node.isServing).map(node => `127.0.0.1:${node.listeners[0]!.port}`)
  const image = () => nodes[0]!.parts!.image()
  return { ...createDataControls(() => nodes), nodes, start, warnings, addresses, image }
}

export type OwnNodes = Awaited<ReturnType<typeof ownNodes>>

export function valuesOf<Value>(records: readonly { readonly value: Value }[]): Value[] {
  return records.map(({ value }) => value)
}

/** Different texts of one length. */
export function numbered(count: number, length = 1): string[] {
  return Array.from({ length: count }, (_, index) => String(index).padEnd(length, '.'))
}
