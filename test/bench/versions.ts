import { join } from 'node:path'
import { nodeOfVersion } from '../compat/cache.js'
import { versions } from '../compat/versions.js'
import { number } from '../harness/flags.js'
import { alternate, warmUp } from './alternate.js'
import { discardAtEnd, OTTLA_MAIN, ottla, ottlaOf, type Running, start } from './brokers.js'
import { formatCells } from './cells.js'
import { EVENT_WORKS } from './events.js'
import { positive, readFlags, roundsFlag } from './flags.js'
import { describeRounds, publish } from './page.js'
import { compileLoad, temporaryFolder } from './table.js'
import { WORKS } from './works.js'

const ABOUT = 'Runs the same broker on each supported version of Node.js in turn, and compares the work per CPU second.'

const FLAGS = {
  rounds: roundsFlag(3),
  seconds: positive('the length of a measurement', 1.5),
  'run-in': number('seconds of the same work before each measurement', 1),
}

const NAMES = /^produce 16 KiB|^fetch 1 MiB|(lz4|zstd), batches of 1,000|100 producers/
const WARM_SECONDS = 30

export async function versionsBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('versions', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const timing = { ...values, load: compileLoad(folder), warmSeconds: WARM_SECONDS, runInSeconds: values['run-in'] }
  const works = [...WORKS, ...EVENT_WORKS]
    .filter(({ name }) => NAMES.test(name))
    .map(work => ({ ...work, figures: work.figures.slice(0, 1) }))
  await using brokers = discardAtEnd(new Map<string, Running>())
  for (const version of [versions.oldestNode, ...versions.nodesWithZstd]) {
    const kind = ottlaOf('Ottla', OTTLA_MAIN, ottla.port + 10 * brokers.size, await nodeOfVersion(version))
    const broker = await start(kind, join(folder, version))
    brokers.set(version, broker)
    await warmUp(timing, broker, works)
  }

  const rows = (await alternate(timing, brokers, works)).map(({ work, values }) => [
    work,
    ...[...brokers.keys()].map(version => (values.get(version)! / values.get(versions.node)!).toFixed(2)),
  ])
  const method = `${describeRounds(timing.rounds)} of ${timing.seconds} s`
  publish(null, formatCells(['Work per CPU second', ...brokers.keys()], rows), method)
}
