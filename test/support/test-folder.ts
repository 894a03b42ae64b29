import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Creates a folder that is removed after the test. With `{ after }` of node:test, it lasts for the whole file. */
export function testFolder(context: { after(cleanUp: () => void): void }, prefix = join(tmpdir(), 'ottla-test-')) {
  const folder = mkdtempSync(prefix)
  context.after(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}
