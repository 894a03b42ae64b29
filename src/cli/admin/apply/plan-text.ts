/** Presents the plan of `ottla apply`, for programs and for people. */
import { groupBy } from '../../../base/lists.js'
import { withUnit } from '../../../config/units.js'
import { SECRET_NAME } from '../../../kafka-client/admin/configs.js'
import type { Warning } from '../../../tools/apply/losses.js'
import type { ClusterState, Field, Step } from '../../../tools/apply/plan.js'
import { linesOf } from '../schemas/text.js'

const KINDS: Readonly<Record<Exclude<Step['type'], 'setConfigs'>, string>> = {
  createTopic: 'topic',
  addPartitions: 'topic',
  deleteTopic: 'topic',
  setQuotas: 'quota',
  createAcl: 'acl',
  deleteAcl: 'acl',
  setPassword: 'user',
  deletePassword: 'user',
  setLevel: 'subject',
  register: 'schema',
  deleteVersion: 'schema',
}
const SIGNS = { create: '+', change: '~', delete: '-' } as const

export type ShownChange = ReturnType<typeof describeSteps>[number]

/** Converts steps to what --json prints. It has no password, and no secret value of a config. */
export function describeSteps(steps: readonly Step[], warnings: readonly Warning[], { subjects }: ClusterState) {
  const byStep = groupBy(warnings, ({ step }) => step)
  const latest = new Map<string, string>()
  return steps.map(step => {
    const fields = step.fields.map(withoutSecret)
    if (step.type === 'register') {
      const { type, isImport, text } = step.version
      const stored = subjects.get(step.name)?.versions.at(-1)
      const previous = latest.get(step.name) ?? (stored ? linesOf(stored.type, stored.schema).join('\n') : null)
      // The registry's form makes the diff ignore white space and comments.
      const value = linesOf(type, isImport && stored === undefined ? text : step.version.parse().text).join('\n')
      latest.set(step.name, value)
      const references = step.version.uses.map(({ name }) => name).join(', ')
      fields.push(
        { name: 'schema', previous, value },
        ...(references ? [{ name: 'references', previous: null, value: references }] : []),
      )
    }
    const own = byStep.get(step) ?? []
    return {
      action: step.action,
      kind: step.type === 'setConfigs' ? step.resource : KINDS[step.type],
      name: step.name,
      fields,
      warnings: own.map(({ text, losingTopic }) => ({ text, losesRecordsOf: losingTopic ?? null })),
    }
  })
}

function withoutSecret(field: Field): Field {
  const { name, previous, value } = field
  return SECRET_NAME.test(name) ? { name, previous: previous && '(hidden)', value: value && '(hidden)' } : field
}

export async function planLines(changes: readonly ShownChange[]): Promise<string[]> {
  const { structuredPatch } = await import('diff')
  return changes.flatMap(({ action, kind, name, fields, warnings }) => {
    const details = fields.flatMap(({ name, previous, value, inherited }) => {
      if (kind === 'schema' && name === 'schema') {
        if (previous === null) return value!.split('\n').map(line => `+ ${line}`)
        const { hunks } = structuredPatch('', '', `${previous}\n`, `${value}\n`, '', '', { context: 2 })
        return hunks.flatMap(({ lines }, index) => [
          ...(index > 0 ? ['  ...'] : []),
          ...lines.map(line => `${line[0]} ${line.slice(1)}`),
        ])
      }
      const shown = (text: string) => withUnit(name, text) || "''"
      if (previous === null)
        return `+ ${name}: ${shown(value!)}${inherited === undefined ? '' : ` (the default was ${shown(inherited)})`}`
      return value === null ? `- ${name}: ${shown(previous)}` : `~ ${name}: ${shown(previous)} -> ${shown(value)}`
    })
    const marks = warnings.map(({ text, losesRecordsOf }) => `! ${losesRecordsOf === null ? '' : 'DATA LOSS. '}${text}`)
    return [`${SIGNS[action]} ${kind} ${name}`.trim(), ...[...details, ...marks].map(line => `    ${line}`)]
  })
}

/** Counts the changes, as in '2 to create, 1 to delete'. */
export function countChanges(changes: readonly ShownChange[]): string {
  const byAction = groupBy(changes, ({ action }) => action)
  return Object.keys(SIGNS)
    .flatMap(action => (byAction.has(action as never) ? `${byAction.get(action as never)!.length} to ${action}` : []))
    .join(', ')
}
