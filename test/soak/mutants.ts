import type { Edit, Trial } from '../sim/mutants/mutable-build.js'

/** Leaks that the soak suite must find, each with the measure that must grow. */
const MUTANTS: readonly (Edit & { readonly name: string; readonly grows: string })[] = [
  {
    name: 'an idle iterator keeps expired producers',
    grows: 'heap',
    file: 'storage/producers/producer-state.js',
    find: '    #entries = new Map();',
    put: '#entries = new Map(); #idle = this.#entries.values();',
  },
  {
    name: 'index files are not closed',
    grows: 'descriptors',
    file: 'storage/segment/index-file.js',
    find: 'this.#file?.close();',
    put: '',
  },
]

export const LEAKS = MUTANTS.map(
  (mutant): Trial => ({
    name: mutant.name,
    edits: [mutant],
    args: ['dist/test/soak/main.js'],
    isFound: line => line.includes(`${mutant.grows} grows by `),
  }),
)
