import { unique } from '../../../base/lists.js'
import { configResource } from '../../../kafka-client/admin/configs.js'
import type { Client } from '../../../kafka-client/client.js'
import { readOptions } from '../../backup/source/options.js'
import { explainRefusal } from '../refusals.js'
import type { MirrorTarget } from './mirror-target.js'

type Options = Readonly<Record<string, string>>

/** Applies the difference of two sets of options, and so keeps an operator's own changes. Resolves with a refusal. */
export async function changeOptions(client: Client, kind: 'topic' | 'group', id: string, from: Options, to: Options) {
  const names = unique([...Object.keys(from), ...Object.keys(to)]).filter(name => from[name] !== to[name])
  const changes = names.map(name => ({ name, value: to[name] ?? null }))
  try {
    if (changes.length > 0) await configResource(client, kind, id).change(changes, false)
    return null
  } catch (error) {
    return `The target refuses the options of ${explainRefusal(error)}`
  }
}

/** Copies the options of the mirrored groups, if the user may read them. Resolves with the target's refusals. */
export async function syncGroupOptions(source: Client, target: MirrorTarget): Promise<string[]> {
  const { offsets, groupOptions } = target.state
  const groups = new Set([...offsets.values()].map(({ group }) => group))
  const rows = new Map<string, Options | null>()
  const problems: string[] = []
  for (const group of groupOptions.keys()) if (!groups.has(group)) rows.set(group, null)
  for (const [group, { options }] of (await readOptions(source, 'group', [...groups])).found) {
    const problem = await changeOptions(target.client, 'group', group, groupOptions.get(group) ?? {}, options)
    if (problem === null) rows.set(group, Object.keys(options).length === 0 ? null : options)
    else problems.push(problem)
  }
  await target.update(() => ({ groupOptions: [...rows] }))
  return problems
}
