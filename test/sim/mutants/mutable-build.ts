import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

/** Replaces a piece of text in a compiled file. */
export interface Edit {
  /** Path below dist. */
  readonly file: string
  readonly find: string
  readonly put: string
}

/** A temporary copy of the compiled code, in which mutants are tried. */
export class MutableBuild {
  readonly #folder = mkdtempSync(join(tmpdir(), 'sim-mutant-'))

  constructor() {
    cpSync('dist', join(this.#folder, 'dist'), { recursive: true, filter: path => !/\.(map|d\.ts)$/.test(path) })
    cpSync('package.json', join(this.#folder, 'package.json'))
    symlinkSync(resolve('node_modules'), join(this.#folder, 'node_modules'))
  }

  /** Returns a function that undoes the edit. */
  apply({ file, find, put }: Edit): () => void {
    const path = join(this.#folder, 'dist', file)
    const text = readFileSync(path, 'utf8')
    const parts = text.split(find)
    if (parts.length !== 2) throw new Error(`the text to replace must occur exactly once in ${file}: ${find}`)
    writeFileSync(path, parts.join(put))
    return () => writeFileSync(path, text)
  }

  /** Runs Node.js with these arguments while the edits apply. Returns its output. */
  run(edits: readonly Edit[], args: readonly string[]): string {
    const undos = edits.map(edit => this.apply(edit))
    const { stdout } = spawnSync(process.execPath, args, { cwd: this.#folder, encoding: 'utf8' })
    for (const undo of undos.reverse()) undo()
    return stdout
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** Tries the mutants whose name contains `only`, and returns whether all were found. `find` returns the failure. */
export function findMutants<Mutant extends { readonly name: string }>(
  mutants: readonly Mutant[],
  only: string | undefined,
  find: (build: MutableBuild, mutant: Mutant) => string | undefined,
): boolean {
  const chosen = mutants.filter(({ name }) => name.includes(only ?? ''))
  const build = new MutableBuild()
  let count = 0
  try {
    for (const mutant of chosen) {
      const found = find(build, mutant)
      console.log(found === undefined ? `NOT FOUND  ${mutant.name}` : `found      ${mutant.name}: ${found}`)
      if (found !== undefined) count++
    }
  } finally {
    build.remove()
  }
  console.log(`${count} of ${chosen.length} mutants were found`)
  return count > 0 && count === chosen.length
}
