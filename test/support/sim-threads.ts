import type { Disk, DiskThreads, File, GroupWriter } from '#storage/disk.js'

/** Runs an operation on a path when its time has come. `file` is the open file that it changes. */
export type Later = <T>(path: string, run: () => T, file?: File) => Promise<T>

/** The threads of a simulated disk: each operation waits, and then takes effect at once. */
export function simThreads(disk: Disk, later: Later): DiskThreads {
  const makeDirectory = (path: string): void => {
    if (disk.exists(path)) throw Object.assign(new Error(`EEXIST: simulated, ${path}`), { code: 'EEXIST' })
    disk.makeDirectory(path)
  }
  const stat = (path: string) =>
    disk.exists(path) ? { size: disk.fileSize(path), modifiedMs: disk.modifiedTime(path) } : null
  return {
    open: (path, options) => later(path, () => disk.open(path, options)),
    append: (file, chunks) => later(file.path, () => file.append(chunks), file),
    overwrite: (file, position, chunks) =>
      later(file.path, () => file.writeAt(position, Buffer.concat(chunks)), file).then(() => file.sync()),
    truncate: (file, size) => later(file.path, () => file.truncate(size), file),
    close: file => later(file.path, () => file.close()),
    rename: (from, to) => later(to, () => disk.rename(from, to)),
    link: (from, to) => later(to, () => disk.link!(from, to)),
    list: path => later(path, () => disk.list(path).map(({ name }) => name)),
    makeDirectory: path => later(path, () => makeDirectory(path)),
    stat: path => later(path, () => stat(path)),
    setModifiedTime: (path, timeMs) => later(path, () => disk.setModifiedTime(path, timeMs)),
    space: path => later(path, () => disk.space(path)),
    probe: path => later(path, () => {}),
  }
}

/** A GroupWriter that is always ready. Its appends run one after the other, so a crash can interrupt a group. */
export function simGroupWriter(threads: DiskThreads): GroupWriter {
  const appends: ((earlier: Promise<void>) => Promise<void>)[] = []
  return {
    offer: () => true,
    append: (file, chunks) =>
      new Promise(resolve => {
        appends.push(earlier => {
          const written = earlier.then(() => threads.append(file, chunks))
          resolve(written)
          return written
        })
      }),
    flush: () =>
      appends
        .splice(0)
        .reduce((earlier, append) => append(earlier), Promise.resolve())
        .catch(() => {}),
  }
}
