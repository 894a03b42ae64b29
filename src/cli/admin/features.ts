/** `ottla features`: shows and changes a cluster's feature levels. Upgrading the nodes does not raise them. */
import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { sortedBy } from '../../base/lists.js'
import { withDirectoryIds } from '../../kafka-client/admin/voters.js'
import { type Client, VERSIONS_REQUEST } from '../../kafka-client/client.js'
import { checked, Failure, hasCode, missing, usage } from '../../kafka-client/failure.js'
import { KRAFT_VERSION } from '../../metadata/supported-features.js'
import type { AdminSession } from './session.js'
import { counted, table } from './table.js'

const UPGRADE_TYPES = { upgrade: 1, downgrade: 2 } as const

interface Feature {
  readonly feature: string
  readonly level: number
  readonly min: number
  readonly max: number
}

interface Change {
  readonly feature: string
  readonly previous: number
  readonly level: number
}

export async function list(session: AdminSession): Promise<void> {
  await session.showTable(await readFeatures(session.client), {
    FEATURE: 'feature',
    LEVEL: 'level',
    MIN: 'min',
    MAX: 'max',
  })
}

export async function upgrade(session: AdminSession, _options: unknown, levels: readonly string[]): Promise<void> {
  const features = await readFeatures(session.client)
  // Without arguments, upgrade every feature except kraft.version. Raising that makes the quorum dynamic, which changes
  // how voters rejoin. `cluster add-voter` raises it when needed.
  const highest = features
    .filter(({ feature }) => feature !== KRAFT_VERSION)
    .map(({ feature, level, max }) => ({ feature, previous: level, level: max }))
  await change(session, 'upgrade', levels.length === 0 ? highest : parseChanges(levels, features))
}

export async function downgrade(session: AdminSession, _options: unknown, levels: readonly string[]): Promise<void> {
  await change(session, 'downgrade', parseChanges(levels, await readFeatures(session.client)))
}

async function readFeatures(client: Client): Promise<Feature[]> {
  const read = async () => checked(await client.toAny(ApiVersions, VERSIONS_REQUEST), 'features')
  const response = await client.retrying(read)
  const levels = new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
  return sortedBy(response.supportedFeatures, ({ name }) => name).map(({ name, minVersion, maxVersion }) => ({
    feature: name,
    level: levels.get(name) ?? 0,
    min: minVersion,
    max: maxVersion,
  }))
}

function parseChanges(levels: readonly string[], features: readonly Feature[]): Change[] {
  const byName = new Map(features.map(one => [one.feature, one]))
  const changes = new Map<string, Change>()
  for (const text of levels) {
    const [, feature, digits] = /^([^=]+)=(\d+)$/.exec(text) ?? []
    if (feature === undefined) throw usage(`expected NAME=LEVEL, such as share.version=1, not '${text}'`)
    if (changes.has(feature)) throw usage(`${feature} is given twice`)
    const found = byName.get(feature)
    if (found === undefined) throw missing('feature', feature, byName.keys())
    const level = Number(digits)
    if (level < found.min || level > found.max)
      throw new Failure(`${feature} has the levels ${found.min} to ${found.max}`)
    changes.set(feature, { feature, previous: found.level, level })
  }
  return [...changes.values()]
}

async function change(
  session: AdminSession,
  verb: keyof typeof UPGRADE_TYPES,
  changes: readonly Change[],
): Promise<void> {
  const { client } = session
  const rows = changes.filter(({ previous, level }) => previous !== level)
  if (rows.length === 0) return session.show([], [`Nothing to ${verb}.`])
  for (const { feature, previous, level } of rows) {
    const needed = level > previous ? 'upgrade' : 'downgrade'
    if (needed !== verb) throw new Failure(`${feature} is at level ${previous}; use 'ottla features ${needed}'`)
  }
  const featureUpdates = rows.map(({ feature, level }) => ({
    feature,
    maxVersionLevel: level,
    upgradeType: UPGRADE_TYPES[verb],
  }))
  const send = (validateOnly: boolean) => {
    const request = { featureUpdates, validateOnly, timeoutMs: client.brokerTimeoutMs }
    return withDirectoryIds(client, () =>
      client.toController(`the ${verb}`, UpdateFeatures, request, whole => [whole, ...whole.results]),
    )
  }
  await send(true).catch(withRemovalHint)
  const lines = table(rows, { FEATURE: 'feature', PREVIOUS: 'previous', LEVEL: 'level' })
  const what = counted(rows.length, 'feature')
  if (!(await session.confirm(`${verb} ${what}`, rows, lines))) return
  await send(false)
  await session.show(rows, [...lines, `Changed ${what}.`])
}

/** If a node blocks the upgrade, adds advice to the error. Even a dead node does so while it is registered. */
function withRemovalHint(error: unknown): never {
  const { message } = error as Error
  const node = /\b(?:Broker|Controller) (\d+) (?:only supports|does not support)/.exec(message)?.[1]
  if (node === undefined || !hasCode(error, ErrorCode.INVALID_UPDATE_VERSION)) throw error
  throw new Failure(`${message} Upgrade node ${node}. If it is gone for good, run \`ottla cluster remove ${node}\`.`)
}
