/** Topics for CreateTopics requests. */

type Options = Readonly<Record<string, string | number | boolean>>

export function newTopic(name: string, numPartitions = 1, replicationFactor = 1, options: Options = {}) {
  const configs = Object.entries(options).map(([option, value]) => ({ name: option, value: String(value) }))
  return { name, numPartitions, replicationFactor, assignments: [], configs }
}

/** `replicas` has the brokers of each partition. */
export function placedTopic(name: string, replicas: readonly (readonly number[])[], options: Options = {}) {
  const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds: [...brokerIds] }))
  return { ...newTopic(name, -1, -1, options), assignments }
}

export type NewTopic = ReturnType<typeof placedTopic>
