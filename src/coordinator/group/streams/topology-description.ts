/**
 * Keeps the processor graph of a Streams application, which admin tools can show (KIP-1331). As with Kafka's in-memory
 * plugin, the graph is not written to the log. A coordinator that does not have the graph asks a member for it.
 */

import type * as messages from '#protocol/messages/streams-group-topology-description-update.js'
import { backOffMs, doubling } from '../../../base/back-off.js'
import type { ClusterView } from '../cluster-view.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, write } from '../group-turn.js'
import { requireRoom } from '../heartbeats.js'
import { requireMember } from '../member-checks.js'
import type { StreamsGroup } from './group.js'
import { bytesOf, grow } from './memory.js'
import { metadataRecord } from './records.js'
import { invalidRequest } from './request.js'

type UpdateRequest = messages.StreamsGroupTopologyDescriptionUpdateRequest
export type TopologyDescription = UpdateRequest['topologyDescription']
type GraphNode = TopologyDescription['globalStores'][number]['source']

const IN_MEMORY_PLUGIN = 'org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin'
const NodeType = { SOURCE: 1, PROCESSOR: 2, SINK: 3 }
/** The back-off for asking members to send the topology description. A client may be configured never to send it. */
const BACK_OFF = doubling(30_000, 3_600_000)

export function keepsDescriptions(cluster: ClusterView): boolean {
  return cluster.broker['group.streams.topology.description.plugin.class'] === IN_MEMORY_PLUGIN
}

/** Decides whether this heartbeat response should ask the member to send the topology description. */
export function requestDescription(turn: GroupTurn, group: StreamsGroup): boolean {
  if (group.description !== null || turn.now < group.nextDescriptionRequestAt) return false
  if (!keepsDescriptions(turn.cluster)) return false
  group.nextDescriptionRequestAt = turn.now + backOffMs(BACK_OFF, group.descriptionRequests++)
  return true
}

/** Stores the description that a member has sent. Throws ApiError if it is refused. */
export function updateDescription(turn: GroupTurn, request: UpdateRequest): void {
  const { groupId, topologyEpoch } = request
  const group = requireGroupOf(turn, 'streams', groupId)
  requireMember(group, request.memberId, null)
  const epoch = group.topology?.epoch ?? -1
  if (topologyEpoch !== epoch) {
    throw invalidRequest(`Topology epoch ${topologyEpoch} does not match the group's current topology epoch ${epoch}.`)
  }
  const description = normalized(request.topologyDescription)
  const bytes = bytesOf(description) - bytesOf(group.description)
  requireRoom(turn, groupId, [], bytes)
  write(turn, [metadataRecord(groupId, { ...group.metadata, storedDescriptionTopologyEpoch: epoch })])
  group.description = description
  grow(turn, group, bytes)
}

function normalized({ subtopologies, globalStores }: TopologyDescription): TopologyDescription {
  return {
    subtopologies: subtopologies.map(({ subtopologyId, nodes }) => ({
      subtopologyId,
      nodes: nodes.map(normalizeNode),
    })),
    globalStores: globalStores.map(store => {
      const [source, processor] = [normalizeNode(store.source), normalizeNode(store.processor)]
      if (source.nodeType === NodeType.SOURCE && processor.nodeType === NodeType.PROCESSOR) return { source, processor }
      throw invalidRequest('Global store must be composed of a source and a processor node.')
    }),
  }
}

/** Copies a node of the graph, and clears the fields that do not apply to its type. */
function normalizeNode({ name, nodeType, sourceTopics, sinkTopic, stores, successors }: GraphNode): GraphNode {
  if (!Object.values(NodeType).includes(nodeType)) throw invalidRequest(`Unknown topology node type: ${nodeType}`)
  return {
    name,
    nodeType,
    sourceTopics: nodeType === NodeType.SOURCE ? [...new Set(sourceTopics)] : [],
    sinkTopic: nodeType === NodeType.SINK ? sinkTopic : null,
    stores: nodeType === NodeType.PROCESSOR ? [...new Set(stores)] : [],
    successors: [...new Set(successors)],
  }
}
