/** Applies each mutant (a deliberate bug) to a temporary copy of the compiled code, and checks that a test finds it. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { describeEnd, run } from '../../harness/process.js'

const TRIAL_MS_MAX = 3_600_000
const REMARK_CHARS_MAX = 200

/** Replaces a piece of text in a compiled file. */
export interface Edit {
  /** Path below dist. */
  readonly file: string
  readonly find: string
  readonly put: string
}

/** A mutant, and the program that must find it. */
export interface Trial {
  readonly name: string
  readonly edits: readonly Edit[]
  /** The command-line arguments with which Node.js runs the test or search that must find the bug. */
  readonly args: readonly string[]
  /** Whether a line of the output reports the bug. */
  readonly isFound: (line: string) => boolean
}

/** Checks that each mutant is detected. `repeat` returns the shell command that reruns the mutant with a given name. */
export async function checkMutants(
  context: SuiteContext,
  repeat: (name: string) => string,
  trials: readonly Trial[],
  sharedEdits: readonly Edit[] = [],
): Promise<void> {
  const cwd = temporaryFolder(context, 'mutant')
  cpSync('dist', join(cwd, 'dist'), { recursive: true, filter: path => !/\.(map|d\.ts)$/.test(path) })
  cpSync('package.json', join(cwd, 'package.json'))
  symlinkSync(resolve('node_modules'), join(cwd, 'node_modules'))
  for (const edit of sharedEdits) apply(cwd, edit)

  for (const { name, edits, args, isFound } of trials) {
    await check(context, `mutant: ${name}`, async () => {
      const undos: (() => void)[] = []
      try {
        for (const edit of edits) undos.unshift(apply(cwd, edit))
        const finished = await run(process.execPath, args, { cwd, timeoutMs: TRIAL_MS_MAX })
        const found = finished.stdout.split('\n').find(isFound)
        const seeds = finished.stdout.match(/^(ok {2}|FAIL) seed /gm)?.length ?? 0
        const advice = seeds > 1 ? `\nit took ${seeds} seeds: to save time, let the mutant start at this one` : ''
        if (found !== undefined) return found.trim().slice(0, REMARK_CHARS_MAX) + advice
        throw new Error(`it was not found: the search ${describeEnd(finished)}\nrepeat it: ${repeat(name)}`)
      } finally {
        for (const undo of undos) undo()
      }
    })
  }
}

/** Returns a function that undoes the edit. */
function apply(folder: string, { file, find, put }: Edit): () => void {
  const path = join(folder, 'dist', file)
  const text = readFileSync(path, 'utf8')
  const parts = text.split(find)
  if (parts.length !== 2) throw new Error(`the text to replace must occur exactly once in ${file}: ${find}`)
  writeFileSync(path, parts.join(put))
  return () => writeFileSync(path, text)
}
