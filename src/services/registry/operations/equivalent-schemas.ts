import { createHash } from 'node:crypto'
import { FormatError } from '../../../serde/formats/format.js'
import { MultiMap } from '../../../serde/registry/state/multi-map.js'
import type { SchemaVersion, Subject } from '../../../serde/registry/state/subject.js'
import type { RegistryCall } from './call.js'
import type { UnparsedSchema } from './parsed-schemas.js'

interface Index {
  readonly revision: number
  readonly byFingerprint: MultiMap<string, { readonly version: number }>
  /** The highest version that has been indexed. */
  through: number
}

/**
 * Finds a subject's versions that define the same schema with different text, for example reformatted by another
 * registry or with inlined references. Each version is parsed once, when its subject is first searched.
 */
export class EquivalentSchemas {
  readonly #indexes = new WeakMap<Subject, Index>()

  /** Returns the equivalent versions, newest first. References, metadata and rules are not compared. */
  async find(call: RegistryCall, source: UnparsedSchema): Promise<SchemaVersion[]> {
    const subject = call.state.subject(source.subject)
    if (subject === undefined) return []
    const wanted = await computeFingerprint(call, source)
    for (;;) {
      const index = this.#indexOf(subject)
      const next = subject.after(index.through)
      if (next === undefined) {
        return [...index.byFingerprint.get(wanted)].flatMap(({ version }) => subject.get(version) ?? []).reverse()
      }
      const fingerprint = await computeFingerprint(call, next)
      // Another request may have indexed this version in the meantime.
      if (index.through >= next.version) continue
      index.byFingerprint.add(fingerprint, { version: next.version })
      index.through = next.version
    }
  }

  #indexOf(subject: Subject): Index {
    const { revision } = subject
    let index = this.#indexes.get(subject)
    if (index?.revision !== revision) {
      index = { revision, byFingerprint: new MultiMap(), through: 0 }
      this.#indexes.set(subject, index)
    }
    return index
  }
}

async function computeFingerprint(call: RegistryCall, source: UnparsedSchema): Promise<string> {
  if (call.pace.isDue) await call.pace.pause()
  let text = source.schema
  try {
    text = await (await call.schemas.parse(call.state, source)).identity()
  } catch (error) {
    // Use the raw text of an unparsable schema, so that it does not break every lookup in its subject.
    if (!(error instanceof FormatError)) throw error
  }
  return createHash('sha256').update(`${source.schemaType} ${text}`).digest('binary')
}
