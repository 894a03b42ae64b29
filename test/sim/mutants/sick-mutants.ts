import type { Mutant } from './mutants.js'

const PROGRESS = 'one sick node stops nothing'
const GIVEN = 'leadership is given, not taken'

function during(condition: string, faultMs = 5000) {
  return { nodes: 3, io: 'queued', focus: ['--sick', condition, '--fault-ms', String(faultMs)] } as const
}

export const SICK_MUTANTS: readonly Mutant[] = [
  {
    ...during('port-dropped'),
    name: 'sick broker is removed from an ISR that needs it',
    file: 'src/metadata/demotion.js',
    find: 'Math.max(2, minInsyncReplicas)',
    put: '1',
    breaks: 'a demotion is clean',
  },
  {
    ...during('all-forgotten', 12_000),
    name: 'sick connection is not replaced',
    seed: 211,
    file: 'src/peers/silent-connections.js',
    find: 'this.#parts.isEnabled()',
    put: 'false',
  },
  {
    ...during('isolated', 20_000),
    name: 'sick broker keeps its clients while it is cut off',
    file: 'src/health/peer-watch.js',
    find: 'this.#dismissClients(health.standing)',
    put: 'void 0',
    breaks: PROGRESS,
  },
  {
    ...during('hung-disk', 20_000),
    name: 'sick replica goes on serving consumers',
    file: 'src/replication/fetch/fetch-reading.js',
    find: 'partition.isSidelined',
    put: 'false',
    breaks: PROGRESS,
  },
  {
    ...during('port-dropped', 12_000),
    name: 'sick leader hands over before its followers have its records',
    seed: 5,
    file: 'src/health/succession.js',
    find: 'lacking.length === 0 &&',
    put: '',
    breaks: GIVEN,
  },
  {
    ...during('link', 12_000),
    name: 'sick leader hands over although a producer writes with acks=0',
    file: 'src/health/hand-over.js',
    find: 'succession.hasAcksNoneProducer',
    put: 'false',
    breaks: GIVEN,
  },
  {
    ...during('port-dropped'),
    name: 'sick leader hands over after a short fault',
    file: 'src/metadata/demotion.js',
    find: 'LASTING_MS = 6000',
    put: 'LASTING_MS = 3000',
    breaks: 'a short fault moves no leader',
  },
  {
    ...during('port-dropped'),
    name: 'sick broker is never readmitted',
    file: 'src/controller/health/judge.js',
    find: 'return hasServedHold ?',
    put: 'return false ?',
    breaks: 'a healed node is readmitted',
  },
  {
    ...during('slow-syncs', 20_000),
    name: 'sick broker is readmitted while its syncs are slow',
    file: 'src/health/directory-watch.js',
    find: 'this.#health.takeSyncMs()',
    put: '0',
    breaks: 'a node stays demoted while its syncs are slow',
  },
  {
    ...during('short-pauses', 12_000),
    name: 'sick broker timeout expires during a short pause',
    seed: 2,
    file: 'src/metadata/demotion.js',
    find: '(config.get(SICK_TIMEOUT_OPTION) || Infinity)',
    put: '750',
    breaks: 'a hiccup moves nothing',
  },
]
