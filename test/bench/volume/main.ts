import { parseArgs } from 'node:util'
import { ottla } from '../brokers.js'
import { describeRounds, publish } from '../page.js'
import { measureInTurn, parsePositive, type Readings, requireFreeSpace } from '../production/rounds.js'
import { compileLoad, formatTable, printRows, type Row, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { FilledNode } from './filled-node.js'

/*
 * npm run bench -- volume [--small 3] [--large 30] [--partitions 4] [--rounds 5] [--mib 256] [--only WORD,...] [--write]
 *
 * Compares a node that has little data with one that has much. The nodes take turns.
 *
 * --small, --large  the GiB on each node
 * --mib             how much a round of producing writes
 * --only            works whose name contains one of the words: restart, kill, seek, tail, produce
 */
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
  const { values } = parseArgs({
    args: [...args],
    options: {
      small: { type: 'string', default: '3' },
      large: { type: 'string', default: '30' },
      partitions: { type: 'string', default: '4' },
      rounds: { type: 'string', default: '5' },
      mib: { type: 'string', default: '256' },
      only: { type: 'string', default: '' },
    },
  })
  const [small, large] = [parsePositive('small', values.small), parsePositive('large', values.large)]
  const [rounds, mib] = [parsePositive('rounds', values.rounds), parsePositive('mib', values.mib)]
  const partitions = parsePositive('partitions', values.partitions)
  if (small >= large) throw new Error('--small must be less than --large')
  const isWanted = (work: string) => isSelected(work, { only: values.only, except: '' })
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
  publish('volume', formatTable(rows, largeName, smallName), describeRounds(rounds), { isComplete: values.only === '' })
}
