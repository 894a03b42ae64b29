import { after } from 'node:test'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { writeInto } from '../../../support/system/scratch-folder.js'

/** A folder that is removed after the tests. `file` writes a text, or any other value as JSON, and returns the path. */
export function testFolder() {
  const { path, remove } = makeTemporaryDirectory()
  after(remove)
  return { path, file: (name: string, content: unknown) => writeInto(path, name, content) }
}
