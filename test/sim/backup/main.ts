import { runSimulator, withEpisodes } from '../search.js'
import { OCCURRENCES } from './coverage.js'
import { BACKUP_MUTANTS } from './mutants.js'
import { RUN_EPISODES, runSeed } from './run.js'

/** From this many seeds on, all that is counted must occur. */
const COVERING_RUNS = 200

await runSimulator({
  script: 'sim:backup',
  about: 'Backs up a model of a cluster, restores each backup, and compares it with the model.',
  ...withEpisodes(RUN_EPISODES),
  mutants: BACKUP_MUTANTS,
  expected: (runs, { episode }) => (episode !== undefined || runs < COVERING_RUNS ? [] : OCCURRENCES),
  run: async ({ seed, episode }, _flags, echo) => {
    const { failure, scheduler, counts } = await runSeed(seed, { episode, echo })
    return { failure, fingerprint: scheduler.hash, counts }
  },
})
