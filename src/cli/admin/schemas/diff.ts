/** `ottla schemas diff`: compares schema versions and files, including the schemas that they reference. */
import { Failure } from '../../../kafka-client/failure.js'
import { FormatError, isSchemaType, loadFormat, type ResolvedReference } from '../../../serde/formats/format.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { readVersion } from '../../../serde/registry/subjects.js'
import type { Version } from '../../../serde/registry/types.js'
import type { AdminSession } from '../session.js'
import {
  existingVersions,
  type FileOptions,
  isVersion,
  loadSchemaFile,
  MISMATCH_STATUS,
  registryIn,
  resolveVersion,
} from './arguments.js'
import { linesOf, printLines } from './text.js'

/** The time of a comparison grows with the square of the edits. Beyond this many, all lines count as changed. */
const EDITS_MAX = 3000
const REFERENCES_MAX = 1000

interface Side {
  readonly label: string
  readonly type: string
  readonly text: string
  /** Direct and indirect references, in dependency order. */
  readonly references: readonly ResolvedReference[]
  /** The version's metadata and rules as JSON. Missing for a schema from a file. */
  readonly contract?: string
}

export async function diff(
  session: AdminSession,
  options: FileOptions & { readonly json?: boolean },
  subject: string,
  from?: string,
  to?: string,
): Promise<void> {
  const registry = await registryIn(session)
  const versions = await existingVersions(registry, subject)
  const sideOf = async (text: string): Promise<Side> =>
    isVersion(text)
      ? sideOfVersion(registry, await readVersion(registry, subject, resolveVersion(versions, text)))
      : { ...(await loadSchemaFile(text, options)), label: text }
  const first = from ?? versions.live.at(-2)?.toString()
  if (first === undefined) throw new Failure(`subject '${subject}' has no two versions; name a file to compare with`)
  const names = to !== undefined ? [first, to] : isVersion(first) ? [first, 'latest'] : ['latest', first]
  const [before, after] = [await sideOf(names[0]!), await sideOf(names[1]!)]
  const lines = await differences(before, after)
  const equal = lines.length === 0
  if (equal || options.json) {
    await session.show({ from: before.label, to: after.label, equal, diff: lines }, ['No differences.'])
  } else await printLines(session.terminal, lines)
  if (!equal) throw new Failure('the schemas differ', MISMATCH_STATUS)
}

async function sideOfVersion(registry: RegistryAccess, root: Version): Promise<Side> {
  const references: ResolvedReference[] = []
  const names = new Set<string>()
  const visit = async (parent: Version): Promise<void> => {
    for (const { name, target, version } of parent.references) {
      if (names.has(name)) continue
      if (names.add(name).size > REFERENCES_MAX) throw new Failure(`a schema may have ${REFERENCES_MAX} references`)
      const found = await readVersion(registry, target, Number(version))
      await visit(found)
      references.push({ name, text: found.schema })
    }
  }
  await visit(root)
  const { subject, version, type, schema: text, metadata, ruleSet } = root
  const contract = JSON.stringify({ metadata, ruleSet })
  return { label: `${subject} version ${version}`, type, text, references, contract }
}

/** The lines of a unified diff. */
async function differences(before: Side, after: Side): Promise<string[]> {
  const withContract = before.contract !== undefined && after.contract !== undefined
  const [old, current] = [await sectionsOf(before, withContract), await sectionsOf(after, withContract)]
  const { structuredPatch } = await import('diff')
  return [...new Set([...old.keys(), ...current.keys()])].flatMap(section => {
    const [removed, added] = [old.get(section) ?? [], current.get(section) ?? []]
    const [oldText, newText] = [removed, added].map(lines => lines.map(line => `${line}\n`).join(''))
    if (oldText === newText) return []
    const hunks = structuredPatch('', '', oldText!, newText!, '', '', { context: 3, maxEditLength: EDITS_MAX })?.hunks
    const whole = { oldStart: 1, oldLines: removed.length, newStart: 1, newLines: added.length }
    const lines = [...removed.map(line => `-${line}`), ...added.map(line => `+${line}`)]
    return [
      `--- ${before.label}${section}`,
      `+++ ${after.label}${section}`,
      ...(hunks ?? [{ ...whole, lines }]).flatMap(hunk => [
        `@@ -${hunk.oldStart},${hunk.oldLines} +${hunk.newStart},${hunk.newLines} @@`,
        ...hunk.lines,
      ]),
    ]
  })
}

/**
 * Splits a schema into sections that are diffed separately, such as its text and each reference. Maps the suffix of
 * each section's heading, such as ', type', to its lines.
 */
async function sectionsOf(side: Side, withContract: boolean): Promise<Map<string, string[]>> {
  const { type, references } = side
  const format = isSchemaType(type) ? await loadFormat(type) : null
  // Format both schemas as a registry stores them, so that white space and comments do not count as differences.
  const storedLines = (text: string, count: number) => {
    try {
      return linesOf(type, format?.parse(text, { references: references.slice(0, count), lenient: true }).text ?? text)
    } catch (error) {
      if (error instanceof FormatError) return linesOf(type, text)
      throw error
    }
  }
  const sections = new Map([['', storedLines(side.text, references.length)]])
  for (const [at, { name, text }] of references.entries()) sections.set(`, reference ${name}`, storedLines(text, at))
  sections.set(', type', [type])
  if (withContract) sections.set(', metadata and rules', linesOf('JSON', side.contract!))
  return sections
}
