import { usage } from '../../kafka-client/failure.js'
import type { RecordToProduce } from '../../testing/controls/data/data-types.js'
import type { EmbeddedBroker } from '../../testing/start-broker.js'
import { produce } from '../admin/records/produce.js'
import { AdminSession } from '../admin/session.js'
import { Terminal } from '../admin/terminal.js'
import { resolveTarget } from '../connection/target.js'
import type { CheckFlags } from './run-check.js'

const TIMEOUT_MS = 30_000

/**
 * Reads the file of --input. To treat formats and schemas exactly as `ottla produce` does, we import the file into the
 * temporary broker, read the records back, and reset the broker.
 */
export async function readInput(kafka: EmbeddedBroker, flags: CheckFlags): Promise<RecordToProduce[]> {
  const { topic, input: file, registry: _, json: __, ...rest } = flags
  await kafka.createTopics([topic])
  const seeded = await kafka.records(topic, { format: 'bytes', metadata: true })
  const fromOffset = seeded.filter(({ partition }) => partition === 0).length

  const { bootstrapServers: bootstrapServer, registryUrl } = kafka
  const connection = { bootstrapServer, timeout: TIMEOUT_MS, ...(registryUrl !== null && { registry: registryUrl }) }
  const target = await resolveTarget(connection, { OTTLA_PROFILE: '' }, TIMEOUT_MS)
  const session = new AdminSession(target, new Terminal(process), connection)
  // Suppress the summary of the import. It would mislead, and standard output is reserved for the check's report.
  session.show = async () => {}
  try {
    await produce(session, { ...rest, file: file!, partition: 0, newTimestamps: true, compression: 'none' }, topic)
  } finally {
    session.terminal.endProgress()
    session.close()
  }

  // Keep the decoded form of keys and values that have a schema, because the schema id may differ when we produce the
  // record again.
  const range = { partition: 0, fromOffset, timeout: TIMEOUT_MS }
  const [raw, decoded] = [await kafka.records(topic, { ...range, format: 'bytes' }), await kafka.records(topic, range)]
  await kafka.reset()
  if (raw.length === 0) throw usage(`--input: ${file} has no records`)
  const choose = (bytes: Uint8Array | null, content: unknown) =>
    bytes?.[0] === 0 && registryUrl ? (content as object) : bytes
  return raw.map(({ key, value, headers }, index) => ({
    key: choose(key, decoded[index]!.key),
    value: choose(value, decoded[index]!.value),
    headers,
  }))
}
