import { ErrorCode } from '#protocol/errors.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { fallback } from '../../kafka-client/failure.js'
import type { SchemaId } from '../../serde/framing.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'
import type { JobClock } from '../transfer/clock.js'
import type { Problem } from '../transfer/report.js'
import { findUnknownIds, listSchemaIds } from '../transfer/schema-ids.js'
import { SchemasReader } from '../transfer/schemas-reader.js'
import { openSchemasWriter, type SchemasWriter } from '../transfer/schemas-writer.js'
import { UNLISTED_NOTE } from '../transfer/source/registry.js'
import { explainRefusal, limitProblems } from './refusals.js'
import { RegistryPoller } from './registry-poller.js'
import { planSchemaChanges } from './schema-changes.js'
import type { MirrorSource } from './types.js'

/** How soon a refused request is repeated, and how often the target is compared with an unchanged source. */
const RECHECK_MS = 5000
const OPT_OUT = 'To do without schemas, add --without schemas.'

/** Keeps the target's registry up to date. It reads the source's `_schemas` if it can, and otherwise the REST API. */
export class SchemaFollower {
  readonly #source: Client
  readonly #target: Client
  readonly #signal: AbortSignal
  readonly #clock: JobClock
  readonly #note: (text: string) => void
  readonly #reader: SchemasReader
  readonly #poller: RegistryPoller | null
  #writer: SchemasWriter | null = null
  /** Resolves with the label of this source's schemas in the target. Rejects if the source was replaced. */
  readonly #confirmLabel: () => Promise<string | null>
  /** The source's last refusal to serve `_schemas`. The reason is null if the user has never been able to see it. */
  #refusal: { readonly reason: string | null; readonly atMs: number } | null = null
  /** The state of the source at the last merge. */
  #merged: { readonly state: RegistryState; readonly revision: number; readonly atMs: number } | null = null
  /** The revision of the target for which the last plan had nothing to write. */
  #settledRevision: number | null = null
  /** When the poll began whose result the last `sync` has used. */
  #polledAtMs = -Infinity
  #problems: string[] = []
  /** The ids in `_schemas` at a revision of its reader. */
  #known: { readonly revision: number; readonly ids: ReadonlySet<SchemaId> } | null = null

  constructor(
    source: MirrorSource,
    target: Client,
    signal: AbortSignal,
    clock: JobClock,
    note: (text: string) => void = () => {},
    confirmLabel = async () => (await source.client.metadata([])).clusterId,
  ) {
    this.#confirmLabel = confirmLabel
    this.#clock = clock
    this.#note = note
    this.#source = source.client
    this.#target = target
    this.#signal = signal
    this.#reader = new SchemasReader(source.client, SCHEMAS_TOPIC, signal)
    this.#poller = source.registry && new RegistryPoller(source.registry, clock)
  }

  /**
   * Copies what `_schemas` had before the call, or what the last poll of the API has found. Resolves with the current
   * problems, and rejects only for outages and fencing. Calls must not overlap.
   */
  async sync(): Promise<string[]> {
    await this.#readTopic()
    if (this.#reader.partition !== null) return this.#merge(this.#reader.log.content)
    if (this.#poller === null) {
      const reason = this.#refusal?.reason
      const advice = 'Allow it, or add --source-registry URL or --without schemas.'
      return reason ? [`The source's schemas cannot be read: ${reason} ${advice}`] : []
    }
    if (this.#poller.readAtMs === -Infinity) this.#note(UNLISTED_NOTE)
    await this.#poller.poll()
    const { state, failure, readAtMs } = this.#poller
    const problems = state === null ? [] : await this.#merge(state)
    this.#polledAtMs = readAtMs
    return failure === null ? problems : [`The source's schemas cannot be read: ${failure}`, ...problems]
  }

  /**
   * Returns a problem for each topic with ids that the source's `_schemas` lacked at the last `sync`. The ids must have
   * been found before that call. A registry that the user has named is trusted, because it is polled with a delay.
   */
  findUnknownIds(idsByTopic: ReadonlyMap<string, readonly SchemaId[]>): Problem[] {
    const hasTopic = this.#reader.partition !== null
    if (idsByTopic.size === 0 || (!hasTopic && (this.#poller !== null || this.#refusal?.reason))) return []
    const { revision, log } = this.#reader
    if (this.#known?.revision !== revision) this.#known = { revision, ids: listSchemaIds(log.content) }
    const known = this.#known.ids
    return [...idsByTopic].flatMap(([topic, ids]) => findUnknownIds(topic, ids, known, '--source-registry'))
  }

  /**
   * Whether the last `sync` has covered what a REST API had at the monotonic time `sinceMs`, or has reported why not.
   * Otherwise it brings the next poll forward. It does not wait, because a large registry takes minutes to read.
   */
  catchUp(sinceMs: number): boolean {
    if (this.#poller === null || this.#reader.partition !== null || this.#polledAtMs >= sinceMs) return true
    this.#poller.hurry()
    return false
  }

  async #readTopic(): Promise<void> {
    if (this.#refusal !== null && this.#clock.now() - this.#refusal.atMs < RECHECK_MS) return
    try {
      await this.#reader.read()
      this.#refusal = null
    } catch (error) {
      const reason = explainRefusal(error)
      const visible = await this.#source
        .topics([SCHEMAS_TOPIC])
        .catch(fallback([], ErrorCode.TOPIC_AUTHORIZATION_FAILED))
      const exists = visible.length > 0 || this.#reader.log.topicId !== null
      this.#refusal = { reason: exists ? reason : null, atMs: this.#clock.now() }
    }
  }

  async #merge(state: RegistryState): Promise<string[]> {
    const { revision } = this.#reader
    if (this.#merged?.state !== state || this.#merged.revision !== revision) this.#settledRevision = null
    else if (this.#clock.now() - this.#merged.atMs < RECHECK_MS) return this.#problems
    try {
      await this.#write(state)
    } catch (error) {
      this.#problems = [`The target does not take schemas: ${explainRefusal(error)} ${OPT_OUT}`]
      this.#settledRevision = null
    }
    this.#merged = { state, revision, atMs: this.#clock.now() }
    return this.#problems
  }

  async #write(state: RegistryState): Promise<void> {
    const origin = (await this.#confirmLabel()) ?? 'unknown'
    this.#writer ??= await openSchemasWriter(this.#target, this.#clock, this.#signal)
    const { reader } = this.#writer
    // `write` calls the callback below again after each batch, so the same note can come up several times.
    const notes = new Set<string>()
    await this.#writer.write(() => {
      if (reader.revision === this.#settledRevision) return []
      const isMirrored = (record: RegistryRecord) => reader.findOrigin(record) === origin
      const changes = planSchemaChanges(state, reader.log.content, isMirrored, state === this.#reader.log.content)
      this.#problems = limitProblems(changes.problems, 'schemas')
      for (const note of changes.notes) notes.add(note)
      if (changes.records.length === 0) this.#settledRevision = reader.revision
      return changes.records
    }, origin)
    for (const note of notes) this.#note(note)
  }
}
