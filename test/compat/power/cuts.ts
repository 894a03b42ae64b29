/** The life of one cluster: clients write, and the power fails again and again. */
import { once } from 'node:events'
import { watch } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import type { TestNode } from '../../harness/node.js'
import { isTimeOver } from '../../harness/time-limit.js'
import { SeededRandom } from '../../support/random.js'
import { TopicLedger } from './ledger.js'
import { Load } from './load.js'
import { type Setting, Site } from './site.js'
import { type FileSystem, Volume } from './volume.js'

/** The longest time for which all clients write before a cut. */
const WRITING_MS_MAX = 1000
/** The longest time from a node's first write at its start to a cut during its recovery. */
const RECOVERY_MS_MAX = 2000
/** These batches fill two parts of the journal, which have 8 MiB each. */
const FLOOD_BATCHES_MIN = 70
const FLOOD_BATCH_BYTES = 240 * 1024

export interface Life {
  readonly name: string
  /** The part of the suite, which chooses the number of nodes. */
  readonly part: string
  readonly nodes: number
  readonly fileSystem: FileSystem
  readonly isOnDisk: boolean
  /** Whether a cut only kills the processes. */
  readonly onlyKills: boolean
  readonly cuts: number
  /** The life ends before it has had all of its cuts if the command has run for this long. */
  readonly minutes: number | undefined
  readonly seed: number
}

/** Throws if a promise was broken. Returns a summary. */
export async function runLife(context: SuiteContext, life: Life, setting: Setting): Promise<string> {
  const random = new SeededRandom(life.seed)
  const folder = temporaryFolder(context, 'power')
  const create = life.isOnDisk ? Volume.create : Volume.createInMemory
  const volumes: Volume[] = []
  for (let id = 1; id <= life.nodes; id++)
    volumes.push(await create(context, join(folder, `volume-${id}`), life.fileSystem))
  const site = await Site.start(context, life.name, volumes, setting, ['data', 'other-data'])
  const cut = (nodes: readonly TestNode[]) =>
    life.onlyKills ? Promise.all(nodes.map(node => node.kill())) : site.cutPower(nodes)
  const load = new Load(site, life.seed + 1, !life.onlyKills)
  context.defer(() => load.kill())
  await load.start(dirname(site.nodes[0]!.logFile))

  const story: string[] = []
  try {
    for (let round = 0; story.length < life.cuts && (round === 0 || !isTimeOver(life.minutes)); round++) {
      // The rounds follow a pattern, so that even three cuts have each kind.
      const nodes = round % 3 === 1 ? [random.pick(site.nodes)] : site.nodes
      const ids = nodes.map(({ id }) => id).join('+')
      story.push(ids)
      const verifyFlood = round % 4 === 1 ? await floodJournal(site, `flood-${round}`, random) : null
      if (verifyFlood === null) await pause(random.below(WRITING_MS_MAX))
      await cut(nodes)

      if (round % 4 === 0 && story.length < life.cuts) {
        // Replaying takes milliseconds, and the coordinators recover much later, so each magnitude is equally likely.
        const delayMs = Math.round(RECOVERY_MS_MAX ** random.next())
        await launchUntilFirstWrite(nodes)
        await pause(delayMs)
        story.push(`${ids} after ${delayMs} ms of recovery`)
        await cut(nodes)
      }
      await Promise.all(nodes.map(node => node.start()))
      await load.untilProgress()
      await verifyFlood?.()
    }
    return await load.verify()
  } catch (error) {
    console.log(`${life.name} has failed at or after the last cut of these nodes: ${story.join(', ')}`)
    throw error
  } finally {
    const toggles = `${life.isOnDisk ? ' --on-disk' : ''}${life.onlyKills ? ' --kill' : ''}`
    const flags = `--only ${life.part} --seed ${life.seed} --cuts ${story.length}${toggles}`
    console.log(`${life.name}: ${story.length} cuts ran. To repeat them: ${flags}`)
  }
}

/**
 * Writes batches that just fit into the journal, until its first parts are being overwritten. The last writes are still
 * under way when this resolves. Returns a function that checks and deletes the topics.
 */
async function floodJournal({ client }: Site, name: string, random: SeededRandom): Promise<() => Promise<void>> {
  const ledgers = await Promise.all([1, 2, 3, 4].map(number => TopicLedger.create(client, `${name}-${number}`)))
  let batchesLeft = FLOOD_BATCHES_MIN + random.below(FLOOD_BATCHES_MIN)
  const writers = ledgers.map(async ledger => {
    while (batchesLeft-- > 0) await ledger.write(FLOOD_BATCH_BYTES)
  })
  await Promise.race(writers)

  return async () => {
    await Promise.all(writers)
    await Promise.all(ledgers.map(ledger => ledger.verify().then(() => ledger.delete())))
  }
}

/** Starts the nodes, and resolves when one of them changes its log directory. */
async function launchUntilFirstWrite(nodes: readonly TestNode[]): Promise<void> {
  const watchers = nodes.map(({ data }) => watch(data))
  for (const node of nodes) node.launch()
  await Promise.race([
    ...watchers.map(watcher => once(watcher, 'change')),
    ...nodes.map(node => node.serving()),
  ]).finally(() => {
    for (const watcher of watchers) watcher.close()
  })
}
