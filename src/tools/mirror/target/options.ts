import { unique } from '../../../base/lists.js'
import { configResource } from '../../../kafka-client/admin/configs.js'
import type { Client } from '../../../kafka-client/client.js'
import { readOptions } from '../../transfer/source/options.js'
import { explainRefusal } from '../refusals.js'
import type { MirrorTarget } from './mirror-target.js'
import type { AppliedOptions } from './state.js'

/** Applies the difference of two sets of options, and so keeps an operator's own changes. Resolves with a refusal. */
export async function changeOptions(
  resource: Pick<ReturnType<typeof configResource>, 'change'>,
  from: AppliedOptions,
  to: Readonly<Record<string, string>>,
  remember: (options: AppliedOptions) => Promise<void>,
): Promise<string | null> {
  const names = unique([...Object.keys(from), ...Object.keys(to)]).filter(name => from[name] !== to[name])
  if (names.length === 0) return null
  // If the answer is lost and the source takes its change back, there must still be a difference.
  await remember({ ...from, ...Object.fromEntries(names.map(name => [name, null])) })
  const changes = names.map(name => ({ name, value: to[name] ?? null }))
  try {
    await resource.change(changes, false)
    return null
  } catch (error) {
    return `The target refuses the options of ${explainRefusal(error)}`
  }
}

/** Copies the options of the mirrored groups, if the user may read them. Resolves with the target's refusals. */
export async function syncGroupOptions(source: Client, target: MirrorTarget): Promise<string[]> {
  const { offsets, groupOptions } = target.state
  const groups = new Set([...offsets.values()].map(({ group }) => group))
  const rows = new Map<string, AppliedOptions | null>()
  const problems: string[] = []
  for (const group of groupOptions.keys()) if (!groups.has(group)) rows.set(group, null)
  for (const [group, { options }] of (await readOptions(source, 'group', [...groups])).found) {
    const remember = (row: AppliedOptions) => target.update(() => ({ groupOptions: [[group, row]] }))
    const resource = configResource(target.client, 'group', group)
    const problem = await changeOptions(resource, groupOptions.get(group) ?? {}, options, remember)
    if (problem === null) rows.set(group, Object.keys(options).length === 0 ? null : options)
    else problems.push(problem)
  }
  await target.update(() => ({ groupOptions: [...rows] }))
  return problems
}
