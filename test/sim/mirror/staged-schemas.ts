/** The two schema registries of a move in stages. That of the source is a model, and that of the target is real code. */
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
  /** By id: the schema that a client of either registry has got it for. */
  readonly #schemas = new Map<number, string>()
  readonly #log: SourceLog
  #sourceId = 0
  #serial = 0

  constructor(cluster: SourceCluster) {
    this.#log = cluster.createTopic('_schemas', 1, { 'cleanup.policy': 'compact' }).logs[0]!
  }

  /** Like Confluent's registry, the source's gives out the next id. */
  registerInSource(): void {
    const { subject, schema } = this.#newSchema()
    const id = ++this.#sourceId
    const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 })
    this.#log.write([{ key, value: JSON.stringify({ subject, version: 1, id, schema, deleted: false }) }])
    this.#remember(id, schema)
  }

  /** The registry's own code chooses the id. The records are appended only if nobody else has written meanwhile. */
  async registerInTarget(target: Client): Promise<void> {
    const wanted = this.#newSchema()
    const writer = await openSchemasWriter(target, REAL_TIME)
    const { reader } = writer
    const find = () => reader.log.state.versionsOf(wanted.subject)[0]
    for (await reader.read(); find() === undefined; ) {
      const { revision } = reader
      const { records } = await decide(reader.log.state, wanted)
      await writer.write(() => (reader.revision === revision ? records : []), null)
    }
    this.#remember(find()!.id, wanted.schema)
  }

  /** Each id that a record may have means the same in the target as where it was given out. */
  async expectAllInTarget(target: Client): Promise<void> {
    const { reader } = await openSchemasWriter(target, REAL_TIME)
    await reader.read()
    for (const [id, schema] of this.#schemas) {
      const found = reader.log.state.schemaOfId(id, '.')?.schema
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

/** Parsing loads modules, which takes real time. So call this once before a run. */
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
