import type { StartedBroker } from '../broker.js'
import { NodeGroup } from '../node-group.js'
import type { BrokerKind } from './record.js'
import type { BrokerWanted } from './suite.js'

/** The brokers of a suite. */
export interface SuiteBrokers extends StartedBroker {
  /** Their other listeners and certificates, if the suite names node ids. */
  readonly nodes?: NodeGroup
}

/**
 * Starts nodes that are broker and controller. `bootstrap` lists their listeners named PLAINTEXT in the order of the
 * ids.
 */
export async function startNodes(kind: BrokerKind, suite: string, wanted: BrokerWanted): Promise<SuiteBrokers> {
  const { nodeIds = [1], hasRacks = true, access = { listeners: { PLAINTEXT: 'PLAINTEXT' } }, overrides } = wanted
  const nodes = await NodeGroup.start({
    ...access,
    name: `upstream-${suite}-${kind}`,
    nodes: nodeIds.map(id => ({ kind, id, roles: 'broker,controller', ...(hasRacks ? { rack: `RACK${id}` } : {}) })),
    options: overrides,
  })
  const name = `${nodeIds.length === 1 ? 'one node' : `${nodeIds.length} nodes`} of ${kind === 'kafka' ? 'Apache Kafka' : 'Ottla'}`
  return { bootstrap: nodes.bootstrap('PLAINTEXT'), name, nodes, stop: () => nodes.remove() }
}
