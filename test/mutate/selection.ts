/** Chooses the mutants of a run: by path, by changed lines and by seed. */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { UsageError } from '../harness/flags.js'
import { visibleNames } from '../support/system/visible-names.js'
import { hashOf, type Mutant } from './mutants.js'

export const PRODUCT_FOLDERS = ['protocol', 'storage', 'src']
const EQUIVALENT_FOLDER = 'test/mutate/equivalent'

/** Lists the source files to mutate below `path`. It skips invariants.ts files, which contain only assertions. */
export function listSources(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (stats === undefined) throw new UsageError(`${path} does not exist.`)
  if (!PRODUCT_FOLDERS.includes(path.split('/')[0]!))
    throw new UsageError(`${path} is not in ${PRODUCT_FOLDERS.join(', ')}.`)
  const names = stats.isDirectory() ? readdirSync(path, { recursive: true, encoding: 'utf8' }) : null
  const files = (names?.map(name => `${path}/${name}`) ?? [path]).filter(file => /(?<!\.d|invariants)\.ts$/.test(file))
  if (files.length === 0) throw new UsageError(`${path} has no TypeScript code that can be mutated.`)
  return files.sort()
}

/** The first and last line of each changed part, by file. */
type Changes = Map<string, [number, number][]>

/** Reads the output of `git diff -U0 --no-prefix`. */
export function parseDiff(diff: string): Changes {
  const changes: Changes = new Map()
  let ranges: [number, number][] = []
  for (const [, path, first, count = '1'] of diff.matchAll(/^(?:\+\+\+ (\S+)|@@ \S+ \+(\d+)(?:,(\d+))? @@)/gm)) {
    if (path !== undefined) {
      ranges = []
      changes.set(path, ranges)
    } else if (count !== '0') ranges.push([Number(first), Number(first) + Number(count) - 1])
  }
  return changes
}

/** Returns the lines that have changed since `revision`, including uncommitted changes and untracked files. */
export function readChanges(revision: string): Changes {
  const git = (...args: string[]) => {
    const { status, stdout, stderr } = spawnSync(
      'git',
      ['-c', 'core.quotePath=false', ...args, '--', ...PRODUCT_FOLDERS],
      {
        encoding: 'utf8',
        maxBuffer: 2 ** 30,
      },
    )
    if (status !== 0)
      throw new UsageError(`Cannot list the changes since "${revision}": ${stderr?.trim() ?? 'Git is missing.'}`)
    return stdout
  }
  const changes = parseDiff(
    git('diff', '-U0', '--no-prefix', '--no-color', '--no-ext-diff', '--merge-base', '--end-of-options', revision),
  )
  for (const path of git('ls-files', '--others', '--exclude-standard').match(/.+/g) ?? [])
    changes.set(path, [[1, Infinity]])
  return changes
}

/** Shuffles the mutants by a hash of seed and key, so that a sample stays mostly the same when the code changes. */
export function shuffle(mutants: readonly Mutant[], seed: number): Mutant[] {
  const ranked = mutants.map(mutant => ({ mutant, rank: hashOf(String(seed), mutant.key) }))
  return ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1)).map(({ mutant }) => mutant)
}

/** Returns the keys in a list of equivalent mutants. Each key is followed by its reason, in indented lines. */
export function parseEquivalents(name: string, text: string): string[] {
  return [...text.matchAll(/^([^\s#].*)(\n[ \t]+\S)?/gm)].map(([, key, reason]) => {
    if (reason === undefined) throw new UsageError(`${name}: add an indented line with the reason below "${key}".`)
    return key!.trim()
  })
}

export function readEquivalents(): Set<string> {
  const paths = visibleNames(EQUIVALENT_FOLDER).map(name => `${EQUIVALENT_FOLDER}/${name}`)
  return new Set(paths.flatMap(path => parseEquivalents(path, readFileSync(path, 'utf8'))))
}
