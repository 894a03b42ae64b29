import { number, text, toggle } from '../../harness/flags.js'
import { findOrBuild } from '../../releases/builds.js'
import { ioModeOf } from '../../support/disks/io-modes.js'
import { GENERATED_BUSY_WORK } from '../busy.js'
import { CATCH_UP_WORKS } from '../catch-up.js'
import { EVENT_WORKS, GENERATED_WORKS } from '../events.js'
import { EXCEPT, ONLY, readFlags } from '../flags.js'
import { compileLoad, temporaryFolder } from '../table.js'
import { isSelected, WORKS } from '../works.js'
import { brokerGroup, clusterGroup, type Group, type Setting, startGroup } from './groups.js'
import { Results } from './results.js'

const ABOUT = `Builds the commit REV and compares it with the build in the working directory. Every round starts new
processes of both and measures each row four times: one version, the other one twice, and the first one again.`

const FLAGS = {
  against: text('REV', 'a commit, or a folder that is already built', 'HEAD'),
  rounds: number('the least number of rounds'),
  seconds: number('the length of a measurement'),
  minutes: number('rows near the limit get more rounds until these minutes are over'),
  quick: toggle('the main rows of one broker, without Java; all rounds of a row use the same processes'),
  syncs: toggle('let both versions sync their writes, as they do by default'),
  modes: text('A,B', 'also measure one broker of this version with these values of log.dir.io.mode'),
  only: ONLY,
  except: EXCEPT,
}

const LEGEND = `
ratio: the median of all rounds; above 1, this version is better.
range: contains the true median with a probability of at least 90 %. If it contains 1, the difference may be noise.
`

/** Each list of works gets its own brokers. The minutes include the build of the older version. */
const FULL = {
  rounds: 5,
  seconds: 1.5,
  minutes: 18,
  warmSeconds: 2,
  runInSeconds: 0.7,
  works: [WORKS, EVENT_WORKS, CATCH_UP_WORKS],
}
const QUICK = {
  rounds: 3,
  seconds: 0.6,
  minutes: 3.5,
  warmSeconds: 1,
  runInSeconds: 0.4,
  works: [
    [...WORKS.filter(({ name }) => /^produce .* batches$|^tail/.test(name)), ...GENERATED_WORKS, GENERATED_BUSY_WORK],
    CATCH_UP_WORKS,
  ],
}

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
  const { values } = readFlags('--against REV', ABOUT, FLAGS, args)
  const pace = values.quick ? QUICK : FULL
  const rounds = values.rounds ?? pace.rounds
  const seconds = values.seconds ?? pace.seconds
  const deadline = (values.minutes ?? pace.minutes) * 60_000
  if (!(rounds >= 1 && seconds > 0 && deadline >= 0))
    throw new Error('--rounds, --seconds and --minutes need positive numbers')
  const modes = [...new Set(values.modes?.split(',').map(ioModeOf))]
  const folder = temporaryFolder()
  const earlier = await findOrBuild(values.against)
  const results = new Results()
  const setting: Setting = {
    ...pace,
    folder,
    load: compileLoad(folder),
    earlierMain: earlier.main,
    seconds,
    modes,
    syncs: values.syncs,
    report: (row, pair) => console.log(results.add(row, pair)),
  }
  const brokerGroups = pace.works.map(works => brokerGroup(setting, works))
  const groups = [startGroup(setting), ...brokerGroups, ...(values.quick ? [] : [clusterGroup(setting)])]
  const chosen = choose(groups, row => isSelected(row, values))
  console.log(results.table(earlier.name))
  if (values.quick) await measureQuickly(chosen, rounds, deadline)
  else await measureAll(chosen, results, rounds, deadline)
  console.log(`\n${results.table(earlier.name)}`)
  console.log(LEGEND)
}

function choose(groups: readonly Group[], isWanted: (row: string) => boolean): readonly Chosen[] {
  const chosen = groups.map(group => ({ group, rows: group.rows.filter(isWanted), lastMs: 0 }))
  if (chosen.every(({ rows }) => rows.length === 0)) {
    throw new Error(`--only: no row has such a name; there are ${groups.flatMap(({ rows }) => rows).join('; ')}`)
  }
  return chosen.filter(({ rows }) => rows.length > 0)
}

/** After the deadline, each remaining row gets only one round. */
async function measureQuickly(chosen: readonly Chosen[], count: number, deadline: number): Promise<void> {
  function* rounds(): Iterable<number> {
    yield 0
    for (let round = 1; round < count && performance.now() < deadline; round++) yield round
  }
  for (const { group, rows } of chosen) await group.measure(rows, rounds)
}

async function measureAll(
  chosen: readonly Chosen[],
  results: Results,
  rounds: number,
  deadline: number,
): Promise<void> {
  const measure = async (one: Chosen, rows: readonly string[], round: number) => {
    const begun = performance.now()
    await one.group.measure(rows, () => [round])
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
