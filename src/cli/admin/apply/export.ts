/** `ottla export`: prints a cluster as a file for `ottla apply`. */
import { Document, isScalar, visit } from 'yaml'
import { Failure, hasCode, Status, suggestion, usage } from '../../../kafka-client/failure.js'
import { counted } from '../../../runtime/text.js'
import { YAML_LENGTH_MAX } from '../../../testing/controls/seed/seed-file.js'
import { type Exported, exportCluster } from '../../../tools/apply/export.js'
import { SECTIONS, type Section } from '../../../tools/apply/file/ownership.js'
import { DENIED } from '../../../tools/apply/review.js'
import { MISMATCH_STATUS, registryIn } from '../schemas/arguments.js'
import { linesOf, printLines } from '../schemas/text.js'
import type { AdminSession } from '../session.js'

export async function print(
  session: AdminSession,
  { only, json }: { readonly only?: readonly Section[]; readonly json?: boolean },
): Promise<void> {
  const { client, terminal } = session
  const unknown = only?.find(name => !SECTIONS.includes(name))
  if (unknown !== undefined) throw usage(`--only: there is no section '${unknown}'${suggestion(unknown, SECTIONS)}`)
  const registry = await (only?.includes('schemas') ? registryIn(session) : session.registry())
  const exported = await exportCluster(
    client,
    registry,
    only ?? SECTIONS,
    (type, text) => `${linesOf(type, text).join('\n')}\n`,
  ).catch((error: unknown) => {
    if (!hasCode(error, ...DENIED)) throw error
    const remedy =
      'An export needs describe and describe-configs on the cluster and on all that it lists, unless --only leaves that out.'
    throw new Failure(`${(error as Failure).message} ${remedy}`, Status.FAILED, (error as Failure).code)
  })
  const text = json ? toJson(exported) : toYaml(exported)
  if (!json && text.length > YAML_LENGTH_MAX)
    throw new Failure('the cluster is too large for a YAML file. Add --json, and name the file .json')
  await printLines(terminal, text.trimEnd().split('\n'))
  if (registry === null && only === undefined) terminal.note('Note: to export schemas too, add --registry URL.')
  for (const gap of exported.gaps) terminal.note(`Warning: ${gap}`)
  if (exported.gaps.length > 0)
    throw new Failure(
      `the export is incomplete: see ${counted(exported.gaps.length, 'warning')} above`,
      MISMATCH_STATUS,
    )
}

function toJson({ content }: Exported): string {
  return JSON.stringify(content, (_, value) => (value instanceof Map ? Object.fromEntries(value) : value), 2)
}

function toYaml({ content }: Exported): string {
  const document = new Document(content, { aliasDuplicateObjects: false })
  visit(document, {
    // Each ACL rule, quota and reference gets one line.
    Map(key, node) {
      node.flow = node.items.length === 0 || (typeof key === 'number' && !node.has('schema'))
    },
    // Quote all but simple words, because the parser takes some plain texts for mistakes.
    Scalar(_, node, path) {
      if (typeof node.value !== 'string' || /^[\w./][\w./*,=@-]*$/.test(node.value)) return
      const parent = path.at(-1)
      const isSchema = parent !== undefined && 'key' in parent && isScalar(parent.key) && parent.key.value === 'schema'
      node.type = isSchema ? 'BLOCK_LITERAL' : 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true })
}
