/** Builds the components of a backup that read from a model cluster. They need no object store. */
import type { Client } from '#src/kafka-client/client.js'
import { refusal } from '#src/kafka-client/failure.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { MarkState } from '#src/tools/backup/mark.js'
import type { ObjectWriter } from '#src/tools/backup/object-writer.js'
import { Partitions } from '#src/tools/backup/source/partitions.js'
import { Report } from '#src/tools/transfer/report.js'
import type { TakenBatches } from '#src/tools/transfer/source/saved-log.js'
import type { ModelCluster, ModelLog } from '../model-cluster.js'

interface Choices {
  readonly base?: BackupManifest
  readonly mark?: MarkState
  readonly topics?: readonly string[]
}

/** Creates the components of a backup. `written` lists the chunks that they store, as `TOPIC-PARTITION FROM..TO`. */
export async function partsOf(cluster: ModelCluster, { base, mark = 'found', topics = [] }: Choices = {}) {
  const [report, stop, written] = [new Report(), new AbortController(), [] as string[]]
  const from = { topics: [...(base?.topics ?? [])], base: base ?? null }
  const partitions = new Partitions(cluster.client, { topics, exclude: [] }, from, mark, report, stop.signal)
  const add = async (_: string, { baseOffset, endOffset }: TakenBatches, { name }: { name: string }) => {
    await Promise.resolve()
    written.push(`${name} ${baseOffset}..${endOffset}`)
  }
  await partitions.discover()
  const writer = { add } as unknown as ObjectWriter
  return { partitions, report, stop, written, writer, wallTime: () => cluster.nowMs, onProgress() {} }
}

export const refused = (errorCode: number) => refusal({ errorCode }, 'it')

export function fill(log: ModelLog | undefined, ...texts: readonly string[]): ModelLog {
  for (const text of texts) log!.write([text])
  return log!
}

/**
 * Intercepts the requests of one API. `respond` gets three arguments: the request, a function that forwards it to the
 * model cluster, and the broker or group to which it was sent.
 */
export function answer<Q>(
  { client }: { readonly client: Client },
  name: string,
  respond: (request: Q, pass: () => Promise<never>, to: unknown) => unknown,
): void {
  for (const method of ['toAny', 'toBroker', 'toCoordinator'] as const) {
    const send = client[method] as (...all: unknown[]) => Promise<never>
    const own = async (...all: unknown[]) => {
      const [api, request] = all.slice(method === 'toAny' ? 0 : 1) as [{ name: string }, Q]
      return api.name === name ? respond(request, () => send(...all), all[0]) : send(...all)
    }
    Object.assign(client, { [method]: own })
  }
}

type Described = { name: string; errorCode: number; isInternal: boolean; partitions: { replicaNodes: number[] }[] }

/** Changes the topics of all Metadata responses. */
export function editMetadata(cluster: ModelCluster, edit: (topic: Described) => unknown): void {
  answer(cluster, 'Metadata', async (_, pass) => {
    const response: { topics: Described[] } = await pass()
    for (const topic of response.topics) edit(topic)
    return response
  })
}
