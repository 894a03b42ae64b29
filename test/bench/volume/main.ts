import { ottla } from '../brokers.js'
import { ONLY, positive, readFlags, roundsFlag } from '../flags.js'
import { describeRounds, publish } from '../page.js'
import { measureInTurn, type Readings, requireFreeSpace } from '../production/rounds.js'
import { compileLoad, formatTable, printRows, type Row, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { FilledNode } from './filled-node.js'

const ABOUT = `Compares a node that has little data with one that has much. The nodes take turns.
Words for --only: restart, kill, seek, tail, produce.`

const FLAGS = {
  small: positive('the GiB on the small node', 3),
  large: positive('the GiB on the large node', 30),
  partitions: positive('the number of partitions', 4),
  rounds: roundsFlag(5),
  mib: positive('how much a round of producing writes', 256),
  only: ONLY,
}

const FIRST_CRASH = 'restart after kill -9 at the end of the fill (one run)'
const UNSYNCED_MIB = 32
const SPARE_MIB = 2048
const randomPositions = (length: number) => Array.from({ length }, Math.random)

/** Producing comes last, because it makes the small node larger. */
function listWorks(producedMib: number): Record<string, (node: FilledNode) => Promise<Readings>> {
  const repeatedPositions = randomPositions(500)
  return {
    'restart after a clean stop': node => node.restart('SIGTERM'),
    [`restart after kill -9, ${UNSYNCED_MIB} MiB after a clean start`]: async node => {
      await node.restart('SIGTERM')
      await node.produce(UNSYNCED_MIB)
      return node.restart('SIGKILL')
    },
    'seek by time, cached': node => node.seek(repeatedPositions),
    'seek by time, cold': node => node.evict().then(() => node.seek(randomPositions(50))),
    'tail fetch': node => node.fetchTail(),
    'produce 16 KiB batches': node => node.evict().then(() => node.produce(producedMib)),
  }
}

export async function volumeBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('volume', ABOUT, FLAGS, args)
  const { small, large, rounds, mib, partitions } = values
  if (small >= large) throw new Error('--small must be less than --large')
  const isWanted = (work: string) => isSelected(work, values)
  const works = Object.entries(listWorks(mib)).filter(([name]) => isWanted(name))
  if (works.length === 0 && !isWanted(FIRST_CRASH)) throw new Error(`--only ${values.only} matches no work`)
  requireFreeSpace((small + large) * 1024 + 2 * (rounds + 1) * (mib + UNSYNCED_MIB) + SPARE_MIB)
  const folder = temporaryFolder()
  const load = compileLoad(folder)
  const nodes = [large, small].map(
    (gib, index) => new FilledNode({ gib, partitions, port: ottla.port + 10 * index, folder, load }),
  )
  const [largeName, smallName] = nodes.map(({ name }) => name)
  const rows: Row[] = []
  const report = (measured: readonly Row[]) => rows.push(...printRows(measured, largeName, smallName))
  const fill = async (node: FilledNode): Promise<Readings> => {
    console.error(`writing ${node.name}`)
    await node.fill()
    const readings = isWanted(FIRST_CRASH) ? await node.restart('SIGKILL') : []
    // Both nodes begin with a new process and an empty cache, although one has done much more work.
    await node.restart('SIGTERM')
    return readings
  }
  try {
    report(await measureInTurn(FIRST_CRASH, nodes, 1, fill))
    for (const [name, measure] of works) {
      // The first run is the warm-up.
      for (const node of nodes) await measure(node)
      report(await measureInTurn(name, nodes, rounds, measure))
    }
  } finally {
    for (const node of nodes) await node.stop('SIGKILL')
  }
  publish(null, formatTable(rows, largeName, smallName), describeRounds(rounds))
}
