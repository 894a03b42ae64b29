import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'

/**
 * Syncs the segments of a topic below `directory`, and leaves exactly the first `cachedMib` of each in the page cache:
 * 0 for nothing, Infinity for everything. Indexes stay as they are, because Kafka maps them, which prevents eviction.
 */
export async function preparePageCache(
  load: string,
  directory: string,
  topic: string,
  cachedMib: number,
): Promise<void> {
  const segments = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter(path => /([^/]+)-\d+\/\d+\.log$/.exec(path)?.[1] === topic)
    .map(path => join(directory, path))
  assert.ok(segments.length > 0, `${directory} has no segments of ${topic}`)
  await promisify(execFile)(load, ['cache', String(cachedMib), ...segments])
}
