interface Pending<Result> {
  readonly partitions: readonly (Result | Promise<Result>)[]
}

type Settled<Topic extends Pending<unknown>> = Omit<Topic, 'partitions'> & {
  readonly partitions: Awaited<Topic['partitions'][number]>[]
}

/** Calls `respond` with the results of all partitions. It does so synchronously, unless some results are promises. */
export function withPartitions<Topic extends Pending<unknown>, Response>(
  topics: readonly Topic[],
  respond: (topics: readonly Settled<Topic>[]) => Response,
): Response | Promise<Response> {
  const isWaiting = topics.some(({ partitions }) => partitions.some(result => result instanceof Promise))
  if (!isWaiting) return respond(topics as unknown as Settled<Topic>[])
  const settled = topics.map(async topic => ({ ...topic, partitions: await Promise.all(topic.partitions) }))
  return Promise.all(settled).then(all => respond(all as Settled<Topic>[]))
}
