import { toggle } from '../../harness/flags.js'
import { runSimulator, withEpisodes } from '../search.js'
import { EXCUSES, OCCURRENCES } from './coverage.js'
import { MIRROR_MUTANTS } from './mutants.js'
import { EPISODES, type Episode } from './plan.js'
import { runSeed } from './run.js'

/** From this many seeds on, all that is expected must occur. */
const COVERING_RUNS = 500

const episodes = withEpisodes(Object.keys(EPISODES) as Episode[])

await runSimulator({
  script: 'sim:mirror',
  about: 'Mirrors a model of a cluster into simulated nodes, promotes them, and compares both.',
  ...episodes,
  flags: { ...episodes.flags, debug: toggle('add debug lines and the requests to the source to the trace') },
  mutants: MIRROR_MUTANTS,
  expected: (runs, { episode }) => (episode !== undefined || runs < COVERING_RUNS ? [] : OCCURRENCES),
  run: async ({ seed, episode }, { debug }, echo) => {
    const { failure, scheduler, coverage } = await runSeed(seed, { episode, echo, debug })
    const counts = new Map([...OCCURRENCES, ...EXCUSES].map(what => [what, coverage.counts.get(what) ?? 0]))
    return { failure, fingerprint: scheduler.hash, counts }
  },
})
