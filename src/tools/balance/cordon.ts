/** Sets `cordoned.log.dirs`, which keeps new replicas away from a node or from one of its directories. */
import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { OPERATIONS } from '../../config/alter.js'
import { commaSeparated } from '../../config/values.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, suggestion } from '../../kafka-client/failure.js'
import type { Location } from '../../planner/goal.js'
import type { Layout, NodeLayout } from '../../planner/layout.js'
import { findDirectory } from './directories.js'
import { readOptions, settleOptions } from './options.js'
import { readLayout } from './read-layout.js'

const CORDONED = 'cordoned.log.dirs'
const APPLY_WAIT_MS = 5000

export function placeText({ node, directory }: Location): string {
  return directory === undefined ? `node ${node}` : `${directory} on node ${node}`
}

/** Checks that the nodes and directories exist. Returns each path as its node spells it. */
export function knownPlaces({ nodes, partitions }: Layout, places: readonly Location[]): Location[] {
  return places.map(({ node: id, directory }) => {
    const node = nodes.find(one => one.id === id)
    if (node === undefined && !partitions.some(({ replicas }) => replicas.includes(id))) {
      throw new Failure(`node ${id} is not a broker of this cluster, which has ${nodes.map(one => one.id).join(', ')}`)
    }
    if (directory === undefined) return { node: id }
    if (!node?.isUp) {
      const message = `node ${id} is down, so its directories are not known. Start it, or leave out --dir.`
      throw new Failure(message, undefined, ErrorCode.BROKER_NOT_AVAILABLE)
    }
    const paths = node.directories.map(({ path }) => path)
    const path = findDirectory(node, directory)?.path
    if (path !== undefined) return { node: id, directory: path }
    throw new Failure(`node ${id} has no directory ${directory}${suggestion(directory, paths) || `, but ${paths}`}`)
  })
}

/** Lists the online directories that still need to be cordoned, or uncordoned if `isCordoned` is false. */
export function directoriesToChange({ nodes }: Layout, { node, directory }: Location, isCordoned: boolean): string[] {
  const all = nodes.find(({ id }) => id === node)?.directories ?? []
  const chosen = all.filter(({ path, isOnline }) => isOnline && (directory ?? path) === path)
  return chosen.filter(one => one.isCordoned !== isCordoned).map(({ path }) => path)
}

/** Cordons a node or directory. Resolves with false if the node does not support that, as before Kafka 4.3. */
export async function cordon(client: Client, node: NodeLayout, place: Location): Promise<boolean> {
  const before = await readCordons(client, node)
  if (before === null) return false
  const { entries, own, entryOf } = before
  const isWhole = place.directory === undefined || entries.includes('*')
  try {
    await write(client, node, isWhole ? '*' : unique([...entries, entryOf(place.directory!)]).join())
  } catch (error) {
    // Kafka refuses the option if its metadata.version is too old.
    if (hasCode(error, ErrorCode.INVALID_CONFIG)) return false
    throw error
  }
  if (await takesEffect(client, place, true)) return true
  await write(client, node, own)
  return false
}

/** Removes the cordon from a node or directory. Resolves with whether it had one. */
export async function uncordon(client: Client, node: NodeLayout, place: Location, isDryRun: boolean): Promise<boolean> {
  const before = await readCordons(client, node)
  if (before === null) return false
  const { entries, own, all, entryOf } = before
  const cordoned = entries.includes('*') ? all : entries
  const rest = place.directory === undefined ? [] : cordoned.filter(entry => entry !== entryOf(place.directory!))
  // When uncordoning a whole node, clear any dynamic cordoned.log.dirs value, even one that has no effect because it
  // names a directory that was removed.
  const isCordoned = rest.length < cordoned.length || (place.directory === undefined && Boolean(own))
  if (!isCordoned || isDryRun) return isCordoned
  await write(client, node, rest.length > 0 ? rest.join() : null)
  // If the node's config file still cordons directories, override that setting with an empty value.
  if (rest.length === 0 && (await readCordons(client, node))!.entries.length > 0) await write(client, node, '')
  await takesEffect(client, place, false)
  return true
}

/** Reads a node's cordons, or null if unsupported. `entryOf` maps an absolute path to its `log.dirs` entry. */
async function readCordons(client: Client, { id, directories }: NodeLayout) {
  const options = await client.retrying(() => readOptions(client, 'node', [`${id}`], [CORDONED, 'log.dirs', 'log.dir']))
  const { effective, own } = options.get(`${id}`)!
  if (!effective.has(CORDONED)) return null
  const listOf = (text = '') => unique(commaSeparated(text))
  const all = listOf(effective.get('log.dirs') || effective.get('log.dir'))
  const entryOf = (path: string) => (all.includes(path) ? path : all[directories.findIndex(one => one.path === path)]!)
  return { entries: listOf(effective.get(CORDONED)), own: own.get(CORDONED) ?? null, all, entryOf }
}

function write(client: Client, { id }: NodeLayout, value: string | null): Promise<void> {
  const change = { name: CORDONED, configOperation: value === null ? OPERATIONS.delete : OPERATIONS.set, value }
  return client.retrying(() =>
    settleOptions(client, 'node', [`${id}`], [CORDONED], own =>
      (own.get(CORDONED) ?? null) === value ? [] : [change],
    ),
  )
}

function takesEffect(client: Client, place: Location, isCordoned: boolean): Promise<boolean> {
  const isDone = async () => directoriesToChange(await readLayout(client, []), place, isCordoned).length === 0
  return poll(APPLY_WAIT_MS, 100, isDone)
}
