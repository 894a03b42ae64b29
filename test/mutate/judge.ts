/** Decides whether the tests kill a mutant, with as little CPU time as possible. See docs/internals/mutants.md. */
import { readFileSync } from 'node:fs'
import { compileMutant, compileProbes, type Mutant } from './mutants.js'
import { compiledPathOf, type Sandbox } from './sandbox.js'
import {
  distanceOf,
  listTestFiles,
  type Recording,
  remember,
  storeProbed,
  type TestFile,
  wasProbed,
} from './test-files.js'

const RECORDING_LIMITS = { cpu: 300, elapsed: 600 }
/**
 * The value of `distanceOf` for tests in the same folder as the source file. Tests up to this distance always run, and
 * their recordings must come from the current code.
 */
const OWN_FOLDER = 1

export interface Verdict {
  readonly killer: string | null
  /**
   * `infecting` counts the test files in which the mutation would change a value or drop a statement. `ran` counts how
   * many of those files were run against the mutant.
   */
  readonly infecting: number
  readonly ran: number
}

export interface JudgeOptions {
  /** The text and the mutants of each source file. A single run of a test file probes all of these mutants. */
  readonly sources: ReadonlyMap<string, { readonly text: string; readonly mutants: readonly Mutant[] }>
  readonly cpuSecondsPerMutant: number
  readonly distanceMax: number
  /** If false, no mutant is run. A verdict then says only whether the mutant would affect any test file. */
  readonly runsMutants: boolean
}

export class Judge {
  /** Test files that fail even without a mutant. Their failures never count as kills. */
  readonly #failing = new Set<TestFile>()
  readonly #options: JudgeOptions
  readonly #tests = listTestFiles()
  readonly #probed: string
  readonly #recordings = new Map<TestFile, Promise<void>>()
  readonly #probesBySandbox = new Map<Sandbox, Map<string, string>>()

  constructor(options: JudgeOptions) {
    this.#options = options
    this.#probed = storeProbed([...options.sources.values()].flatMap(({ mutants }) => mutants.map(({ id }) => id)))
  }

  async judge(mutant: Mutant, sandbox: Sandbox): Promise<Verdict> {
    const loading = this.#tests.filter(test => test.imports.has(compiledPathOf(mutant.path)))
    let secondsLeft = this.#options.cpuSecondsPerMutant
    let infecting = 0
    let ran = 0
    for (let distance = 0; distance <= this.#options.distanceMax; distance++) {
      const tests = loading.filter(test => distanceOf(test.path, mutant.path) === distance)
      const find = (test: TestFile) => findRecording(test, mutant, distance <= OWN_FOLDER)
      const missing = tests.filter(test => find(test) === undefined)
      const unstarted = missing.filter(test => !this.#recordings.has(test))
      if (unstarted.length >= 20) console.log(`Recording what ${unstarted.length} test files reach.`)
      // First record the tests that no parallel job has started. Then wait for the recordings of the other jobs.
      for (const test of missing) if (!this.#recordings.has(test)) await this.#record(test, sandbox)
      for (const test of missing) await this.#record(test, sandbox)

      const candidates = tests
        .filter(test => !this.#failing.has(test) && find(test)!.infected.includes(mutant.id))
        .map(test => ({ test, recording: find(test)! }))
        .sort((a, b) => a.recording.cpu - b.recording.cpu)
      infecting += candidates.length
      if (infecting > 0 && !this.#options.runsMutants) break
      for (const { test, recording } of candidates) {
        if (distance > OWN_FOLDER && recording.cpu > secondsLeft) break
        secondsLeft -= recording.cpu
        ran++
        if (await this.#kills(test, recording, mutant, sandbox)) return { killer: test.path, infecting, ran }
      }
    }
    return { killer: null, infecting, ran }
  }

  /** Runs a test file with probes, to record which mutants affect it. Each file is recorded at most once per run. */
  #record(test: TestFile, sandbox: Sandbox): Promise<void> {
    if (!this.#recordings.has(test)) this.#recordings.set(test, this.#runWithProbes(test, sandbox))
    return this.#recordings.get(test)!
  }

  async #runWithProbes(test: TestFile, sandbox: Sandbox): Promise<void> {
    if (!this.#probesBySandbox.has(sandbox)) {
      const probes = new Map<string, string>()
      for (const [path, { text, mutants }] of this.#options.sources) {
        probes.set(path, compileProbes(path, text, mutants, sandbox.reportPath))
      }
      this.#probesBySandbox.set(sandbox, probes)
    }
    const probes = new Map(
      [...this.#probesBySandbox.get(sandbox)!].filter(([path]) => test.imports.has(compiledPathOf(path))),
    )
    let run = await sandbox.run(test.path, probes, RECORDING_LIMITS)
    if (run.end === 'failed') run = await sandbox.run(test.path, probes, RECORDING_LIMITS)
    if (run.end !== 'passed') {
      this.#failing.add(test)
      console.log(`Left out, because it fails without a mutant: ${test.path}`)
      return
    }
    const infected = [...new Set(readFileSync(sandbox.reportPath, 'utf8').match(/\w+/g))]
    remember(test, { version: test.version, probed: this.#probed, infected, cpu: run.cpu, elapsed: run.elapsed })
  }

  async #kills(test: TestFile, recording: Recording, mutant: Mutant, sandbox: Sandbox): Promise<boolean> {
    const known = test.trials.find(trial => trial.mutant === mutant.id && trial.version === test.version)
    if (known !== undefined) return known.killed

    const code = new Map([[mutant.path, compileMutant(this.#options.sources.get(mutant.path)!.text, mutant)]])
    const limits = { cpu: 2 * recording.cpu + 3, elapsed: 2 * recording.elapsed + 8 }
    let { end } = await sandbox.run(test.path, code, limits)
    // If the recording is outdated, the test may now fail without the mutant too. Record it again to find out.
    if (end !== 'passed' && recording.version !== test.version) await this.#record(test, sandbox)
    if (this.#failing.has(test)) return false
    // A test with sockets or processes can fail by chance, and any test can stall on a loaded machine.
    const usesWorld = test.imports.has('node:net') || test.imports.has('node:child_process')
    const isDoubtful = end === 'stalled' || (end === 'failed' && usesWorld)
    if (isDoubtful) ({ end } = await sandbox.run(test.path, code, { ...limits, elapsed: 2 * limits.elapsed }))

    remember(test, { version: test.version, mutant: mutant.id, killed: end !== 'passed' })
    return end !== 'passed'
  }
}

/**
 * Finds a recording that has probed the mutant, preferably one of the current code. An older recording is safe: it can
 * make us miss a kill, but never report a false one.
 */
function findRecording(test: TestFile, mutant: Mutant, mustBeCurrent: boolean): Recording | undefined {
  const usable = test.recordings.filter(recording => wasProbed(recording, mutant.id))
  return usable.find(({ version }) => version === test.version) ?? (mustBeCurrent ? undefined : usable.at(-1))
}
