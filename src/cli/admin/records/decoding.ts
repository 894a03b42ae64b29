/** Holds a codec for each topic that `consume` reads, and handles schema registry outages. */
import { Deadline, Retry } from '../../../base/retry.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { ID_HEADERS, readSchemaId } from '../../../serde/framing.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { RecordBytes } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { type CodecFlags, codecOf } from './codec-options.js'

/** With --follow, the registry is asked again for a missing schema after this time. */
const FORGET_MS = 1000
const BACK_OFF = { firstMs: 100, factor: 2, maxMs: 1000 }

export class TopicCodecs {
  readonly #session: AdminSession
  readonly #follows: boolean
  readonly #signal: AbortSignal
  readonly #codecs = new Map<string, RecordCodec>()
  readonly #forgetting = new Deadline(FORGET_MS)

  constructor(session: AdminSession, follows: boolean, signal: AbortSignal) {
    this.#session = session
    this.#follows = follows
    this.#signal = signal
  }

  /** Opens the codec of a topic. With `isExport` (JSON lines or CSV), it also loads the topic's subjects. */
  async open(topic: string, flags: CodecFlags, isExport: boolean): Promise<void> {
    const codec = await codecOf(this.#session, flags, topic)
    this.#codecs.set(topic, codec)
    if (!isExport) return
    await codec.loadSubjects()
    await this.#retryDuringOutage(codec, () => codec.loadSubjects())
  }

  codecOf(topic: string): RecordCodec {
    return this.#codecs.get(topic)!
  }

  /** Loads a record's schemas. Returns no promise if they are already cached. Rejects if the registry is down. */
  load(record: RecordBytes, codec: RecordCodec): Promise<void> | undefined {
    return codec.load(record)?.then(() => this.#retryDuringOutage(codec, () => codec.load(record)))
  }

  /** With --follow, lets the codecs retry failed schema lookups. Call it before each Fetch response is decoded. */
  refresh(): void {
    if (!this.#follows || this.#forgetting.leftMs > 0) return
    this.#forgetting.restart()
    for (const codec of this.#codecs.values()) codec.forgetFailures()
  }

  /** Handles an outage of the registry: with --follow, retries `work` until the timeout; otherwise fails. */
  async #retryDuringOutage(codec: RecordCodec, work: () => Promise<unknown> | undefined): Promise<void> {
    if (codec.outage === null) return
    if (!this.#follows) throw failureOf(codec.outage)
    const { client, terminal } = this.#session
    terminal.note(`Warning: waiting for the schema registry: ${codec.outage.message}`)
    const policy = {
      backOff: BACK_OFF,
      isTemporary: (error: unknown) => error instanceof Failure,
      signal: this.#signal,
    }
    await new Retry(new Deadline(client.timeoutMs), policy).run(async () => {
      codec.forgetFailures()
      await work()
      if (codec.outage !== null) throw failureOf(codec.outage)
    })
  }
}

function failureOf(cause: Error): Failure {
  const { message } = cause
  const text = message.includes('schema registry') ? message : `the schema registry has failed: ${message}`
  return Object.assign(new Failure(text, Status.UNREACHABLE), { cause })
}

/** Whether the key or the value seems to be written by a serializer that uses a schema registry. */
export function seemsToHaveSchema({ key, value, headers }: RecordBytes): boolean {
  return (
    beginsWithId(value) ||
    beginsWithId(key) ||
    (headers.length > 0 && headers.some(({ key: name }) => name === ID_HEADERS.value || name === ID_HEADERS.key))
  )
}

/**
 * Guesses whether the bytes begin with a schema id. To avoid false positives, it requires an id below 2^24, and rejects
 * values of exactly 8 bytes, which are more likely a small long.
 */
function beginsWithId(bytes: Uint8Array | null): boolean {
  return bytes !== null && bytes[0] === 0 && bytes[1] === 0 && bytes.length !== 8 && Boolean(readSchemaId(bytes))
}
