import { resolve } from 'node:path'
import type { BoundListener } from '../../broker/network/identity.js'
import type { ProcessNode } from './process-node.js'

/** Returns the fields of the log line that says that a node is ready. See docs/reference/http-api.md. */
export function readyFields({ broker, urls }: ProcessNode): Record<string, unknown> {
  const forClients = broker.listeners.find(({ kind }) => kind === 'broker')
  return {
    event: 'ready',
    bootstrapServers: forClients === undefined ? null : addressOf(forClients),
    ...urls,
    listeners: Object.fromEntries(broker.listeners.map(listener => [listener.name, addressOf(listener)])),
    clusterId: broker.clusterId,
    nodeId: broker.nodeId,
    logDirs: broker.logDirs.map(path => resolve(path)),
    pid: process.pid,
  }
}

function addressOf({ host, port }: BoundListener): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
