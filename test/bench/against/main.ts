import { parseArgs } from 'node:util'
import { removeDirectory } from '../brokers.js'
import { compileLoad, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { findOrBuild } from './build.js'
import { brokerGroup, clusterGroup, eventGroup, type Group, type Setting, startGroup } from './groups.js'
import { Results } from './results.js'

/*
 * npm run bench -- --against REV [--rounds 5] [--seconds 1.5] [--minutes 18] [--only NAME,...] [--except NAME,...]
 *
 * Builds the commit REV and compares it with the build in the working directory. Every round starts new processes of
 * both and measures each row four times: one version, the other one twice, and the first one again. Rows near the limit
 * get more rounds until the minutes are over. --only selects rows whose name contains one of the words, and
 * --except leaves them out.
 */
const LEGEND = `
ratio: the median of all rounds; above 1, this version is better.
range: contains the true median with a probability of at least 90 %. If it contains 1, the difference may be noise.
CPU ratio: records per CPU second of the brokers.
`

/** A round may take a little longer than the one before. */
const MARGIN = 1.2

/** A group, and the rows of it that were asked for. */
interface Chosen {
  readonly group: Group
  readonly rows: readonly string[]
  /** The length of the last round. */
  lastMs: number
}

export async function compareWithCommit(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      against: { type: 'string' },
      rounds: { type: 'string', default: '5' },
      seconds: { type: 'string', default: '1.5' },
      minutes: { type: 'string', default: '18' },
      except: { type: 'string', default: '' },
      only: { type: 'string', default: '' },
    },
  })
  const deadline = performance.now() + Number(values.minutes) * 60_000
  const folder = temporaryFolder()
  try {
    const earlier = findOrBuild(values.against ?? 'HEAD', folder)
    const setting: Setting = {
      folder,
      load: compileLoad(folder),
      earlierMain: earlier.main,
      seconds: Number(values.seconds),
    }
    const results = new Results()
    const groups = [startGroup, brokerGroup, eventGroup, clusterGroup].map(groupOf => groupOf(setting))
    const chosen = choose(groups, row => isSelected(row, values))
    await measureAll(chosen, results, Number(values.rounds), deadline)
    console.log(results.table(earlier.name))
    console.log(LEGEND)
  } finally {
    removeDirectory(folder)
  }
}

function choose(groups: readonly Group[], isWanted: (row: string) => boolean): readonly Chosen[] {
  const chosen = groups.map(group => ({ group, rows: group.rows.filter(isWanted), lastMs: 0 }))
  if (chosen.every(({ rows }) => rows.length === 0)) {
    throw new Error(`--only: no row has such a name; there are ${groups.flatMap(({ rows }) => rows).join('; ')}`)
  }
  return chosen.filter(({ rows }) => rows.length > 0)
}

async function measureAll(
  chosen: readonly Chosen[],
  results: Results,
  rounds: number,
  deadline: number,
): Promise<void> {
  const measure = async (one: Chosen, rows: readonly string[], round: number) => {
    const begun = performance.now()
    await one.group.round(rows, round % 2 === 1, results)
    one.lastMs = performance.now() - begun
    console.error(`round ${round + 1}, ${(one.lastMs / 1000).toFixed(0)} s: ${rows.join('; ')}`)
  }
  for (let round = 0; round < rounds; round++) {
    for (const one of chosen) await measure(one, one.rows, round)
  }
  for (let round = rounds, isDone = false; !isDone; round++) {
    isDone = true
    for (const one of chosen) {
      const open = one.rows.filter(row => results.isOpen(row))
      if (open.length === 0 || performance.now() + one.lastMs * MARGIN > deadline) continue
      await measure(one, open, round)
      isDone = false
    }
  }
}
