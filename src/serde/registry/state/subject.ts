import { bisect } from '../../../base/lists.js'
import type { SchemaValue } from '../stored/records.js'

/** The special version number for a subject's highest non-deleted version. */
export const LATEST = -1

export interface SchemaVersion extends SchemaValue {
  readonly subject: string
  readonly version: number
  readonly digest: string
  readonly timestamp: number | undefined
}

/** The versions of one subject, including the soft-deleted ones. Only RegistryState changes it. */
export class Subject {
  readonly name: string
  readonly #versions: SchemaVersion[]
  /** The highest version number that this Subject has ever held, including removed versions. */
  #versionMax: number
  #revision = 0

  constructor(first: SchemaVersion) {
    this.name = first.subject
    this.#versions = [first]
    this.#versionMax = first.version
  }

  /** The versions, oldest first. The array changes in place, so copy it before an `await`. */
  get versions(): readonly SchemaVersion[] {
    return this.#versions
  }

  /** Increases when a version is replaced or inserted out of order. Indexes of the versions must then be rebuilt. */
  get revision(): number {
    return this.#revision
  }

  get(version: number): SchemaVersion | undefined {
    if (version === LATEST) return this.#versions.findLast(({ deleted }) => !deleted)
    const found = this.#versions[this.#indexFrom(version)]
    return found?.version === version ? found : undefined
  }

  after(version: number): SchemaVersion | undefined {
    return this.#versions[this.#indexFrom(version + 1)]
  }

  /** Yields the versions, newest first. Versions may be added and removed during the iteration. */
  *newestFirst(): Generator<SchemaVersion> {
    for (let next = this.#versions.at(-1); next; next = this.#versions[this.#indexFrom(next.version) - 1]) yield next
  }

  put(added: SchemaVersion): void {
    const old = this.get(added.version)
    if (added.version <= this.#versionMax && old?.digest !== added.digest) this.#revision++
    this.#versionMax = Math.max(this.#versionMax, added.version)
    this.#versions.splice(this.#indexFrom(added.version), old === undefined ? 0 : 1, added)
  }

  remove({ version }: SchemaVersion): void {
    this.#versions.splice(this.#indexFrom(version), 1)
  }

  #indexFrom(version: number): number {
    return bisect(0, this.#versions.length, index => this.#versions[index]!.version < version)
  }
}
