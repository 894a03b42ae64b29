import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

type Cleaning = { after(cleanUp: () => void): void }

/** Creates a folder that is removed after the test. With `{ after }` of node:test, it lasts for the whole file. */
export function scratchFolder(context: Cleaning, prefix = join(tmpdir(), 'ottla-test-')) {
  const folder = mkdtempSync(prefix)
  context.after(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Writes a text or bytes, or any other value as JSON, and creates the folders above it. Returns the path. */
export function writeInto(folder: string, name: string, content: unknown): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, typeof content === 'string' || content instanceof Uint8Array ? content : JSON.stringify(content))
  return path
}

/** A folder with these files, which is removed after the test. */
export function folderWith(context: Cleaning, files: Readonly<Record<string, unknown>>): string {
  const folder = scratchFolder(context)
  for (const [name, content] of Object.entries(files)) writeInto(folder, name, content)
  return folder
}

/** A folder with the content of an archive, which is removed after the test. */
export function unpackedFolder(context: Cleaning, archive: string): string {
  const folder = scratchFolder(context)
  execFileSync('tar', ['-xzf', archive, '-C', folder])
  return folder
}
