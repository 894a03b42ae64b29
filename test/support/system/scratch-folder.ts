import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

type Cleaning = { after(cleanUp: () => void): void }

/** Creates a folder that is removed after the test. Pass node:test's `{ after }` to keep it for the whole test file. */
export function scratchFolder(context: Cleaning, prefix = join(tmpdir(), 'ottla-test-')) {
  const folder = mkdtempSync(prefix)
  context.after(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Writes a file and its parent folders, and returns the path. Content other than text or bytes is written as JSON. */
export function writeInto(folder: string, name: string, content: unknown): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, typeof content === 'string' || content instanceof Uint8Array ? content : JSON.stringify(content))
  return path
}

/** Creates a folder with these files. It is removed after the test. */
export function folderWith(context: Cleaning, files: Readonly<Record<string, unknown>>): string {
  const folder = scratchFolder(context)
  for (const [name, content] of Object.entries(files)) writeInto(folder, name, content)
  return folder
}

/** Unpacks an archive into a new folder, which is removed after the test. */
export function unpackedFolder(context: Cleaning, archive: string): string {
  const folder = scratchFolder(context)
  execFileSync('tar', ['-xzf', archive, '-C', folder])
  return folder
}
