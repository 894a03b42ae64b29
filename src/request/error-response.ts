import { type Api, type Fields, inRange, type ResponseOf } from '#protocol/schema.js'

/**
 * Builds the response to a request that failed as a whole, placing the error code where Kafka does. Most APIs have one
 * top-level error code. The table below covers the APIs that have a code for each item of the request.
 */
export function errorResponse<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  version: number,
  request: unknown,
  code: number,
  message: string | null,
): ResponseOf<Api<Q, R>> {
  const failure = { code, message, version }
  return (SHAPES[api.key]?.(request, failure) ?? topLevel(api.response.fields, failure)) as ResponseOf<Api<Q, R>>
}

function topLevel({ errorCode, errorMessage }: Fields, { code, message, version }: Failure): object {
  if (errorCode === undefined || !inRange(errorCode.spec.versions, version)) return {}
  return { errorCode: code, ...(errorMessage === undefined ? {} : { errorMessage: message }) }
}

interface Failure {
  readonly code: number
  readonly message: string | null
  readonly version: number
}

// biome-ignore lint/suspicious/noExplicitAny: decoded requests of all APIs
type Items = any
/** Builds the error response of one API. Returns undefined if this version only needs a top-level error code. */
type Shape = (request: Items, failure: Failure) => object | undefined

const described: Shape = (q, { code, message }) => ({
  groups: (q.groups ?? q.groupIds).map((groupId: string) => ({ groupId, errorCode: code, errorMessage: message })),
})

const configured: Shape = (q, { code, message }) => ({
  responses: q.resources.map((r: Items) => ({
    resourceType: r.resourceType,
    resourceName: r.resourceName,
    errorCode: code,
    errorMessage: message,
  })),
})

const shareState: Shape = (q, { code, message }) => ({
  results: q.topics.map((t: Items) => ({
    topicId: t.topicId,
    partitions: t.partitions.map((p: Items) => ({
      partition: p.partition,
      errorCode: code,
      errorMessage: message,
      startOffset: -1,
    })),
  })),
})

/** Gives each partition of these topics the same result. The request has either partitions or only their indexes. */
function perPartition(topics: Items[], result: object): object[] {
  return topics.map(({ name, topicId, partitions, partitionIndexes }) => {
    const indexes: number[] = partitionIndexes ?? partitions.map((p: Items) => p.partitionIndex)
    return { name, topicId, partitions: indexes.map(partitionIndex => ({ partitionIndex, ...result })) }
  })
}

const partitioned: Shape = (q, { code }) => ({ topics: perPartition(q.topics, { errorCode: code }) })

const SHAPES: Readonly<Record<number, Shape>> = {
  // Produce
  0: (q, { code, message }) => ({
    responses: q.topicData.map((t: Items) => ({
      name: t.name,
      topicId: t.topicId,
      partitionResponses: t.partitionData.map((p: Items) => ({
        index: p.index,
        errorCode: code,
        baseOffset: -1,
        recordErrors: [],
        errorMessage: message,
      })),
    })),
  }),
  // Fetch: from version 13 on, the top-level error code is enough.
  1: (q, { code, version }) => ({
    errorCode: code,
    responses:
      version >= 13
        ? []
        : q.topics.map((t: Items) => ({
            topic: t.topic,
            partitions: t.partitions.map((p: Items) => ({
              partitionIndex: p.partition,
              errorCode: code,
              highWatermark: -1,
              abortedTransactions: [],
              records: Buffer.alloc(0),
            })),
          })),
  }),
  // ListOffsets
  2: partitioned,
  // Metadata
  3: (q, { code }) => ({
    brokers: [],
    topics: (q.topics ?? []).map((t: Items) => ({
      errorCode: code,
      name: t.name ?? '',
      topicId: t.topicId,
      partitions: [],
    })),
    errorCode: code,
  }),
  // OffsetCommit, TxnOffsetCommit
  8: partitioned,
  28: partitioned,
  // OffsetFetch: the error code is per partition before v2, top-level in v2 to v7, and per group from v8.
  9: (q, { code, version }) => {
    if (version >= 8)
      return { groups: q.groups.map((g: Items) => ({ groupId: g.groupId, topics: [], errorCode: code })) }
    if (version >= 2) return { errorCode: code, topics: [] }
    return { topics: perPartition(q.topics, { committedOffset: -1, metadata: '', errorCode: code }) }
  },
  // FindCoordinator
  10: (q, { code, message, version }) => {
    const nobody = { nodeId: -1, host: '', port: -1, errorCode: code, errorMessage: message }
    return version < 4 ? nobody : { coordinators: q.coordinatorKeys.map((key: string) => ({ key, ...nobody })) }
  },
  // JoinGroup
  11: (_q, { code, version }) => ({
    errorCode: code,
    protocolName: version >= 7 ? null : '',
    leader: '',
    memberId: '',
    members: [],
  }),
  15: described,
  69: described,
  77: described,
  89: described,
  // CreateTopics
  19: (q, { code, message }) => ({
    topics: q.topics.map((t: Items) => ({ name: t.name, errorCode: code, errorMessage: message })),
  }),
  // DeleteTopics
  20: (q, { code, version }) => ({
    responses:
      version >= 6
        ? q.topics.map((t: Items) => ({ name: t.name, topicId: t.topicId, errorCode: code }))
        : q.topicNames.map((name: string) => ({ name, errorCode: code })),
  }),
  // DeleteRecords
  21: (q, { code }) => ({ topics: perPartition(q.topics, { lowWatermark: -1, errorCode: code }) }),
  // InitProducerId
  22: (_q, { code }) => ({ errorCode: code, producerEpoch: -1 }),
  // OffsetForLeaderEpoch
  23: (q, { code }) => ({
    topics: q.topics.map((t: Items) => ({
      topic: t.topic,
      partitions: t.partitions.map((p: Items) => ({ partition: p.partition, errorCode: code })),
    })),
  }),
  // AddPartitionsToTxn
  24: (q, { code, version }) =>
    version >= 4
      ? undefined
      : {
          resultsByTopicV3AndBelow: q.v3AndBelowTopics.map((t: Items) => ({
            name: t.name,
            resultsByPartition: t.partitions.map((partitionIndex: number) => ({
              partitionIndex,
              partitionErrorCode: code,
            })),
          })),
        },
  // WriteTxnMarkers
  27: (q, { code }) => ({
    markers: q.markers.map((m: Items) => ({
      producerId: m.producerId,
      topics: perPartition(m.topics, { errorCode: code }),
    })),
  }),
  // CreateAcls, DeleteAcls
  30: (q, { code, message }) => ({ results: q.creations.map(() => ({ errorCode: code, errorMessage: message })) }),
  31: (q, { code, message }) => ({
    filterResults: q.filters.map(() => ({ errorCode: code, errorMessage: message, matchingAcls: [] })),
  }),
  // DescribeConfigs
  32: (q, { code, message }) => ({
    results: q.resources.map((r: Items) => ({
      resourceType: r.resourceType,
      resourceName: r.resourceName,
      errorCode: code,
      errorMessage: message,
      configs: [],
    })),
  }),
  // AlterConfigs, IncrementalAlterConfigs
  33: configured,
  44: configured,
  // AlterReplicaLogDirs
  34: (q, { code }) => ({
    results: q.dirs.flatMap((d: Items) =>
      d.topics.map((t: Items) => ({
        topicName: t.name,
        partitions: t.partitions.map((partitionIndex: number) => ({ partitionIndex, errorCode: code })),
      })),
    ),
  }),
  // DescribeLogDirs: versions before 3 have no field for the error code.
  35: (_q, { code }) => ({ errorCode: code, results: [] }),
  // CreatePartitions
  37: (q, { code, message }) => ({
    results: q.topics.map((t: Items) => ({ name: t.name, errorCode: code, errorMessage: message })),
  }),
  // DeleteGroups
  42: (q, { code }) => ({ results: q.groupsNames.map((groupId: string) => ({ groupId, errorCode: code })) }),
  // ElectLeaders
  43: (q, { code, message }) => ({
    errorCode: code,
    replicaElectionResults: (q.topicPartitions ?? []).map((t: Items) => ({
      topic: t.topic,
      partitionResult: t.partitions.map((partitionId: number) => ({
        partitionId,
        errorCode: code,
        errorMessage: message,
      })),
    })),
  }),
  // AlterPartitionReassignments
  45: (q, { code, message }) => ({
    errorCode: code,
    errorMessage: message,
    responses: perPartition(q.topics, { errorCode: code, errorMessage: message }),
  }),
  // ListPartitionReassignments
  46: (q, { code, message }) => ({ errorCode: code, errorMessage: message, topics: perPartition(q.topics ?? [], {}) }),
  // AlterClientQuotas
  49: (q, { code, message }) => ({
    entries: q.entries.map((e: Items) => ({ errorCode: code, errorMessage: message, entity: e.entity })),
  }),
  // AlterUserScramCredentials
  51: (q, { code, message }) => ({
    results: [...new Set([...q.deletions, ...q.upsertions].map((u: Items) => u.name))].sort().map(user => ({
      user,
      errorCode: code,
      errorMessage: message,
    })),
  }),
  // DescribeProducers
  61: (q, { code }) => ({ topics: perPartition(q.topics, { errorCode: code, activeProducers: [] }) }),
  // DescribeTransactions
  65: (q, { code }) => ({
    transactionStates: q.transactionalIds.map((transactionalId: string) => ({ transactionalId, errorCode: code })),
  }),
  // DescribeTopicPartitions
  75: (q, { code }) => ({
    topics: q.topics.map((t: Items) => ({ name: t.name, errorCode: code, partitions: [] })),
    nextCursor: null,
  }),
  83: shareState,
  84: shareState,
  85: shareState,
  86: shareState,
  87: shareState,
  // DescribeShareGroupOffsets
  90: (q, { code, message }) => ({
    groups: q.groups.map((g: Items) => ({ groupId: g.groupId, topics: [], errorCode: code, errorMessage: message })),
  }),
}
