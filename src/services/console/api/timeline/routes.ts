/** The routes that show this node's clients and their requests. No Kafka API does that, so they read node state. */

import { ApiVersions } from '#protocol/messages/api-versions.js'
import { HttpError } from '../../../../base/http.js'
import { entryOf } from '../../../../base/lists.js'
import type { NodeParts } from '../../../../broker/node-parts.js'
import { createNodeClock } from '../../../../runtime/node/clock.js'
import type { ServerConnection } from '../../../../server/connection.js'
import { isFromNode } from '../../../trace/client-apis.js'
import { Timelines, WATCHED_CLIENTS_MAX } from '../../../trace/timelines.js'
import { shortened } from '../../../trace/trace-text.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { expectOnCluster } from '../permissions.js'
import type { ClientList, ConnectedClient, Timeline } from './types.js'

export function timelineRoutes(): ConsoleRoute[] {
  const byServer = new WeakMap<object, Timelines>()
  const timelinesOf = ({ server, image, ports: { logger } }: NodeParts, nodeId: number): Timelines => {
    const nameOf = (topicId: string) => image().topics.byId(topicId)?.name
    return entryOf(byServer, server, () => new Timelines({ nodeId, server, nameOf, clock: createNodeClock(), logger }))
  }
  return [
    route('GET', '/api/clients', async (_request, context): Promise<ClientList> => {
      const { parts, nodeId } = await permittedNode(context)
      return { nodeId, clients: [...connectionsById(parts)].map(([clientId, all]) => describe(clientId, all)) }
    }),
    route('GET', '/api/timeline', async ({ query }, context): Promise<Timeline> => {
      const { parts, nodeId } = await permittedNode(context)
      const clientId = query.get('client')
      if (clientId === null) throw new HttpError(400, 'The parameter "client" is missing.')
      const snapshot = timelinesOf(parts, nodeId).watch(clientId)
      if (snapshot === null) {
        throw new HttpError(429, `This broker already records ${WATCHED_CLIENTS_MAX} clients. Close another timeline.`)
      }
      return { ...snapshot, nodeId, client: describe(clientId, connectionsById(parts).get(clientId) ?? []) }
    }),
  ]
}

/**
 * Returns the node if the user has Alter on the cluster. A timeline reveals the topic and group names of all users, but
 * a user with Alter could create the ACLs to see those names anyway.
 */
async function permittedNode({ node, client }: ConsoleContext): Promise<{ parts: NodeParts; nodeId: number }> {
  if (node === null) throw new HttpError(501, 'Only the console of an Ottla broker can show the requests of clients.')
  await expectOnCluster(client, 'Watching clients', 'Alter')
  const { parts } = node
  if (parts === null) throw new HttpError(503, 'The broker is not running.')
  return { parts, nodeId: parts.config().node.nodeId }
}

function connectionsById({ server }: NodeParts): Map<string, ServerConnection[]> {
  const byId = new Map<string, ServerConnection[]>()
  for (const connection of server.connections()) {
    const { clientId, listenerKind, isFollower } = connection
    if (clientId === null || listenerKind !== 'broker' || isFollower || isNode(clientId)) continue
    entryOf(byId, clientId, () => []).push(connection)
  }
  return byId
}

/** Whether a client id belongs to a node. The id `ottla` does not count, because the command line also uses it. */
function isNode(clientId: string): boolean {
  return clientId !== 'ottla' && isFromNode(ApiVersions, 0, clientId)
}

function describe(clientId: string, connections: readonly ServerConnection[]): ConnectedClient {
  const distinct = (read: (connection: ServerConnection) => string | null) =>
    [...new Set(connections.flatMap(connection => read(connection) ?? []))].map(shortened)
  return {
    clientId,
    connections: connections.length,
    users: distinct(({ session }) => session.principal.name),
    addresses: distinct(({ clientAddress }) => clientAddress),
    software: distinct(({ software }) => software && `${software.name} ${software.version}`),
  }
}
