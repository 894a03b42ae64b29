import { storeOptionsOf } from '../config/tiering/tiering-settings.js'
import { folderCallsEnded } from '../runtime/node/folder-calls.js'
import { makeTemporaryDirectory, type TemporaryDirectory } from '../runtime/node/temporary-directory.js'

/** Options that speed up tiering. With Kafka's defaults, a test would wait 30 s for the first upload. */
const QUICK_TIERING = {
  'remote.log.manager.task.interval.ms': '100',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '4',
}

/** The object store of an embedded broker or cluster, as chosen by the option `tieredStorage`. */
export class EmbeddedStore {
  readonly #url: string | null
  readonly #temporary: TemporaryDirectory | null

  /** Throws TypeError for an invalid argument. */
  constructor({ tieredStorage = false, dataDirectory }: { tieredStorage?: boolean | string; dataDirectory?: string }) {
    if (typeof tieredStorage !== 'boolean' && typeof tieredStorage !== 'string') {
      throw new TypeError('tieredStorage: allowed are true, false, the path of a folder and the URL of a bucket')
    }
    if (tieredStorage === true && dataDirectory !== undefined) {
      throw new TypeError('tieredStorage: the data in dataDirectory outlives a temporary store; name a folder instead')
    }
    this.#temporary = tieredStorage === true ? makeTemporaryDirectory() : null
    this.#url = typeof tieredStorage === 'string' ? tieredStorage : (this.#temporary?.path ?? null)
  }

  get temporaryPath(): string | undefined {
    return this.#temporary?.path
  }

  get profile(): Readonly<Record<string, string>> {
    return this.#url === null ? {} : { ...storeOptionsOf(this.#url), ...QUICK_TIERING }
  }

  async close(): Promise<void> {
    if (this.#temporary === null) return
    // The cleanup after an interrupted upload may still be running.
    await folderCallsEnded()
    await this.#temporary.remove()
  }
}
