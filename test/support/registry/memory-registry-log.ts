import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import type { ReplayedState } from '#src/serde/registry/stored/replayed-log.js'
import type { Decide, RegistryLog } from '#src/services/registry/store/log.js'

/** The log of a registry without a broker. */
export class MemoryRegistryLog<S extends ReplayedState> implements RegistryLog<S> {
  readonly content: S
  readonly records: RegistryRecord[] = []
  #last: Promise<unknown> = Promise.resolve()

  constructor(state: S) {
    this.content = state
  }

  async catchUp(): Promise<void> {}

  write<T>(decide: Decide<S, T>): Promise<T> {
    const written = this.#last.then(async () => {
      const { records, result } = await decide(this.content)
      for (const record of records) {
        this.records.push(record)
        this.content.replay(record)
      }
      return result
    })
    this.#last = written.catch(() => {})
    return written
  }
}
