import { lockName } from '#storage/directory/log-directory.js'
import type { Disk } from '#storage/disk.js'
import { logSuffix } from '#storage/file-names.js'
import { metaPropertiesName, readMetaProperties } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import { withMethods } from '../../base/objects.js'
import { directoriesOf, type NodeConfig } from '../../config/broker-config.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { quorumStateName } from '../../raft/log/quorum-state.js'

const PROVISIONAL_NAME = `${metaPropertiesName}.provisional`
/** Matches the file name of a metadata snapshot beyond offset 0, that is, any but the bootstrap snapshot. */
const LATER_SNAPSHOT = /^0*[1-9]\d*-\d+\.checkpoint$/

/**
 * The log directories of a node whose cluster id the other nodes have not confirmed yet.
 *
 * A node with empty directories cannot tell a new cluster from an existing one whose controllers are down. Nor can it
 * wait to find out, because the voters of a new cluster would all wait for each other. So it starts with an assumed id,
 * which it stores in meta.properties.provisional until the controllers accept it. Until then, `ottla format` and Kafka
 * see the directories as unformatted, and the id may still be replaced.
 *
 * The process may die before it renames these files. A record in the metadata log then confirms the id, because only a
 * quorum with the same cluster id can have put it there.
 */
export class ProvisionalFormat {
  /** The disk to format and run the node with. It redirects meta.properties to the provisional file. */
  readonly disk: Disk
  readonly #real: Disk
  readonly #directories: readonly string[]
  readonly #metadataDirectory: string
  #isPending = true

  /** Opens the directories without changing them. Returns null if their cluster id is already final. */
  static of(disk: Disk, node: NodeConfig): ProvisionalFormat | null {
    const directories = directoriesOf(node)
    const has = (name: string): boolean => directories.some(directory => disk.exists(`${directory}/${name}`))
    if (has(metaPropertiesName) && !has(PROVISIONAL_NAME)) return null
    return new ProvisionalFormat(disk, directories, node.metadataLogDir)
  }

  private constructor(disk: Disk, directories: readonly string[], metadataDirectory: string) {
    this.#real = disk
    this.#directories = directories
    this.#metadataDirectory = metadataDirectory
    const stored = (path: string): string =>
      this.#isPending && path.endsWith(`/${metaPropertiesName}`) ? `${path}.provisional` : path
    this.disk = withMethods(disk, {
      exists: path => disk.exists(stored(path)),
      readFile: path => disk.readFile(stored(path)),
      replaceFile: (path, content) => disk.replaceFile(stored(path), content),
    })
  }

  get isPending(): boolean {
    return this.#isPending
  }

  /** The unconfirmed cluster id that an earlier start used; null if there is none. */
  get assumedId(): string | null {
    return this.#firstId(this.disk)
  }

  /** Makes the cluster id final if the metadata log has a record, or if `ottla format` has run meanwhile. */
  confirmIfDecided(): void {
    if (this.#firstId(this.#real) !== null || this.#hasRecords()) this.confirm()
  }

  /** Renames the provisional files to meta.properties. If `ottla format` has run meanwhile, its cluster id is kept. */
  confirm(): void {
    if (!this.#isPending) return
    const formattedId = this.#firstId(this.#real)
    for (const directory of this.#directories) {
      const properties = readMetaProperties(this.disk, directory)
      if (properties === null) continue
      const [provisional, final] = [`${directory}/${PROVISIONAL_NAME}`, `${directory}/${metaPropertiesName}`]
      const isStale = this.#real.exists(final) || (formattedId !== null && formattedId !== properties.clusterId)
      if (isStale) this.#real.remove(provisional)
      else this.#real.rename(provisional, final)
      this.#real.syncDirectory(directory)
    }
    this.#isPending = false
  }

  /** Deletes the unconfirmed cluster id and the empty metadata log, so that the node can be formatted again. */
  discard(): void {
    const disk = this.#real
    const lockPath = `${this.#metadataDirectory}/${lockName}`
    const lock = disk.exists(this.#metadataDirectory) ? disk.lock(lockPath) : undefined
    if (lock === null) throw new Error(`${lockPath} is locked: another broker is using the directory.`)
    try {
      // Keep the quorum-state file, because Raft must never forget a vote.
      const names = this.#logFiles().filter(name => name !== quorumStateName)
      for (const name of names) disk.remove(`${this.#logFolder}/${name}`)
      if (names.length > 0) disk.syncDirectory(this.#logFolder)
      for (const directory of this.#directories) disk.remove(`${directory}/${PROVISIONAL_NAME}`)
    } finally {
      lock?.release()
    }
  }

  get #logFolder(): string {
    return `${this.#metadataDirectory}/${METADATA_TOPIC}-0`
  }

  #logFiles(): string[] {
    return this.#real.exists(this.#logFolder) ? listContent(this.#real, this.#logFolder).map(({ name }) => name) : []
  }

  #hasRecords(): boolean {
    const isWritten = (name: string): boolean => this.#real.fileSize(`${this.#logFolder}/${name}`) > 0
    return this.#logFiles().some(name => LATER_SNAPSHOT.test(name) || (name.endsWith(logSuffix) && isWritten(name)))
  }

  #firstId(disk: Disk): string | null {
    return this.#directories.map(path => readMetaProperties(disk, path)?.clusterId).find(id => id) ?? null
  }
}
