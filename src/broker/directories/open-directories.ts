import type { OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Exposure } from '#storage/disk.js'
import { closingCommand } from '../../base/closing-command.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Millis } from '../../runtime/ports.js'
import type { BrokerPorts } from '../ports.js'

/** Segments and journals have records, and snapshots of the metadata have passwords. */
const DATA_FILE = /\.(log|checkpoint)$|^journal/
/** How long a request waits for a search. After that it gets the earlier results, because a disk may be stalled. */
const SEARCH_MS_MAX: Millis = 500

export interface OpenDirectoriesParts {
  readonly nodeId: number
  readonly ports: Pick<BrokerPorts, 'disk' | 'clock' | 'logger' | 'isDataTemporary'>
  readonly directories: readonly LogDirectory[]
  /** The store of tiered storage, if that is on. */
  store(): ObjectStore | undefined
}

/** Finds the directories of a node whose data every user of the machine can read, such as those that Kafka has made. */
export class OpenDirectories {
  readonly #parts: OpenDirectoriesParts
  readonly #found = new Map<string, OpenDirectory>()
  readonly #searches = new Map<string, Promise<void>>()
  readonly #warned = new Set<string>()

  constructor(parts: OpenDirectoriesParts) {
    this.#parts = parts
  }

  /** Searches anew, so that a chmod shows at once, and warns once of each directory. Never rejects. */
  async find(): Promise<OpenDirectory[]> {
    const { clock } = this.#parts.ports
    await pauseUntil(clock, clock.now() + SEARCH_MS_MAX, this.search())
    return [...this.#found.values()]
  }

  /** Like `find`, but waits for each disk, however long it takes. */
  async search(): Promise<void> {
    const { ports, directories } = this.#parts
    const { disk, isDataTemporary } = ports
    const isData = (path: string) => DATA_FILE.test(path)
    const store = this.#parts.store()
    const online = isDataTemporary ? [] : directories.filter(({ offline }) => offline === null)
    await Promise.all([
      ...online.map(({ absolutePath: path }) => this.#searchIn(path, () => disk.findExposure?.(path, isData))),
      store && this.#searchIn(store.url, () => store.findExposure?.(isData)),
    ])
  }

  /** Runs one search at a time in each directory, so that searches do not pile up behind a stalled disk. */
  #searchIn(path: string, search: () => Promise<Exposure | null> | undefined): Promise<void> | undefined {
    const running =
      this.#searches.get(path) ??
      search()
        ?.catch(() => null)
        .then(exposure => this.#note(path, exposure))
    if (running !== undefined) this.#searches.set(path, running)
    return running
  }

  #note(path: string, exposure: Exposure | null): void {
    const { nodeId, ports } = this.#parts
    this.#searches.delete(path)
    if (exposure === null) return void this.#found.delete(path)
    this.#found.set(path, { nodeId, path, ...exposure })
    if (this.#warned.has(path)) return
    this.#warned.add(path)
    const remedy = `To close it, run \`${closingCommand(path, exposure)}\``
    ports.logger.warn({}, `every user of this machine can read or replace the data in ${path}. ${remedy}`)
  }
}
