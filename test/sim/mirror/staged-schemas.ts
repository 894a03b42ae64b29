/**
 * The two schema registries in a staged migration. The source's registry is a model, and the target's is the real code.
 */
import { Pace } from '#src/base/pace.js'
import type { Client } from '#src/kafka-client/client.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { ALL_PERMISSIONS } from '#src/security/acl/authorizer.js'
import type { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { Access } from '#src/services/registry/operations/access.js'
import type { RegistryCall } from '#src/services/registry/operations/call.js'
import { ANY_ID, ANY_VERSION } from '#src/services/registry/operations/candidate.js'
import { EquivalentSchemas } from '#src/services/registry/operations/equivalent-schemas.js'
import { ParsedSchemas } from '#src/services/registry/operations/parsed-schemas.js'
import { decideRegistration } from '#src/services/registry/operations/registration.js'
import { openSchemasWriter } from '#src/tools/transfer/schemas-writer.js'
import type { SourceCluster } from '../backup/source/cluster.js'
import type { SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'

export class Registries {
  /** The schema for each id that either registry has returned to a client. */
  readonly #schemas = new Map<number, string>()
  readonly #log: SourceLog
  #sourceId = 0
  #serial = 0

  constructor(cluster: SourceCluster) {
    this.#log = cluster.createTopic('_schemas', 1, { 'cleanup.policy': 'compact' }).logs[0]!
  }

  /** Registers a new schema in the source. Like Confluent's registry, the model assigns the next id in sequence. */
  registerInSource(): void {
    const { subject, schema } = this.#newSchema()
    const id = ++this.#sourceId
    const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 })
    this.#log.write([{ key, value: JSON.stringify({ subject, version: 1, id, schema, deleted: false }) }])
    this.#remember(id, schema)
  }

  /**
   * Registers a new schema in the target, where the real registry code chooses the id. If someone else writes to the
   * schemas topic meanwhile, the attempt is repeated.
   */
  async registerInTarget(target: Client): Promise<void> {
    const wanted = this.#newSchema()
    const writer = await openSchemasWriter(target, REAL_TIME)
    const { reader } = writer
    const find = () => reader.log.content.versionsOf(wanted.subject)[0]
    for (await reader.read(); find() === undefined;) {
      const { revision } = reader
      const { records } = await decide(reader.log.content, wanted)
      await writer.write(() => (reader.revision === revision ? records : []), null)
    }
    this.#remember(find()!.id, wanted.schema)
  }

  /** Checks that each id that either registry has assigned resolves to the same schema in the target. */
  async expectAllInTarget(target: Client): Promise<void> {
    const { reader } = await openSchemasWriter(target, REAL_TIME)
    await reader.read()
    for (const [id, schema] of this.#schemas) {
      const found = reader.log.content.schemaOfId(id, '.')?.schema
      if (found !== schema)
        throw new Violation(`an id means one schema: the target has ${found} for ${id}, not ${schema}`)
    }
  }

  #newSchema() {
    const name = `Event${this.#serial++}`
    return { subject: `${name}-value`, schema: JSON.stringify({ type: 'record', name, fields: [] }) }
  }

  #remember(id: number, schema: string): void {
    if (this.#schemas.has(id)) throw new Violation(`an id means one schema: both registries have given out ${id}`)
    this.#schemas.set(id, schema)
  }
}

/**
 * Runs the registry's code that decides how to register a schema. The first call loads modules, which takes real time,
 * so call it once before the simulation starts.
 */
export function decide(state: RegistryState, wanted: { readonly subject: string; readonly schema: string }) {
  const pace = new Pace({ now: () => 0, soon: queueMicrotask }, new AbortController().signal)
  const access = new Access(ALL_PERMISSIONS, pace)
  const parts = {
    pace,
    access,
    schemas: new ParsedSchemas(),
    equivalents: new EquivalentSchemas(),
    defaultLevel: 'BACKWARD',
  }
  return decideRegistration({ state, ...parts } as RegistryCall, {
    ...wanted,
    schemaType: 'AVRO',
    references: [],
    metadata: undefined,
    ruleSet: undefined,
    id: ANY_ID,
    version: ANY_VERSION,
    normalize: false,
    tagChanges: [],
    inheritsTags: false,
    isForced: false,
  })
}
