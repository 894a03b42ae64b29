import { usage } from '../../../kafka-client/failure.js'
import { NO_REGISTRY } from '../../../serde/registry/registry-calls.js'
import type { Seed } from '../../../testing/controls/seed/seed.js'
import { readSeedFile } from '../../../testing/read-seed.js'
import { type Definition, EMPTY_DEFINITION } from '../../../tools/apply/file/definition.js'
import { mergeDefinitions } from '../../../tools/apply/file/merge.js'
import type { AdminSession } from '../session.js'

/** Reads and merges the files of `ottla apply`. The result owns nothing without `prune`. */
export async function readFiles(session: AdminSession, paths: readonly string[], prune: boolean): Promise<Definition> {
  const seeds: Seed[] = []
  for (const path of paths) {
    const seed = await readSeedFile(path, {
      skipsRecords: true,
      earlier: new Map(seeds.flatMap(({ subjects }) => [...subjects])),
    })
    // A failed download or template leaves an empty file, which must not pass for a cluster without drift.
    if (seed.sections.length === 0) throw usage(`${path} is empty. If it should add nothing, write topics: {}`)
    if (seed.sections.includes('records'))
      session.terminal.note(`Note: the records in ${path} are for seeds, and are skipped.`)
    seeds.push(seed)
  }
  const merged = seeds.reduce<Definition>(mergeDefinitions, EMPTY_DEFINITION)
  const owns = prune ? merged.owns : []
  if (prune && owns.length === 0) {
    throw usage('--prune removes only what the files own. Add a section such as owns: { topics: [orders*] }')
  }
  const unlisted = owns.find(({ section }) => !seeds.some(({ sections }) => sections.includes(section)))
  if (unlisted !== undefined) {
    const { section, place } = unlisted
    const empty = section === 'acls' || section === 'quotas' ? '[]' : '{}'
    throw usage(
      place.describe(`no file has the section ${section}. To remove all that this covers, write ${section}: ${empty}`),
    )
  }
  if (
    (merged.subjects.size > 0 || owns.some(({ section }) => section === 'schemas')) &&
    (await session.registry()) === null
  ) {
    throw usage(`the files have schemas, but ${NO_REGISTRY} URL, OTTLA_REGISTRY or a profile with a registry`)
  }
  return { ...merged, owns }
}
