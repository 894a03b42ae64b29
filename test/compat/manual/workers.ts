import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { publish } from '../../bench/page.js'
import { median } from '../../bench/works.js'
import type { Project } from '../packed/project.js'

const TEMPLATES = 'test/compat/manual/files'
export const WORKERS = 8
/** Resident memory also has about 50 MB of Node.js itself, which all workers share. */
const PRIVATE_MB_MAX = 100
/** Vitest keeps each file and V8 compiles more code: 0.2 MB per file. A broker that stays in memory adds 0.5 MB. */
const GROWTH_MB_MAX = 0.4
const REUSED = ['--no-isolate', '--execArgv=--expose-gc']

interface Run {
  readonly name: string
  readonly files: number
  readonly flags: readonly string[]
}

/** What files/report.mjs writes after each test file. */
interface Report {
  readonly pid: number
  readonly peakMb: number
  readonly privateMb: number
  /** Heap and buffers; after a garbage collection if the run allows it. */
  readonly liveMb: number
}

const RUNS: readonly Run[] = [
  { name: 'a process per file (default)', files: 200, flags: [] },
  {
    name: 'reused processes (`--no-isolate`), garbage collected after each file',
    files: 200,
    flags: REUSED,
  },
]

/** Runs many test files in parallel, with a broker each. */
export async function checkWorkers(createProject: (template: string) => Promise<Project>): Promise<void> {
  const rows = [
    '| Workers | Files | Time | Peak resident memory of a worker | Without shared program code |',
    '|---|---|---|---|---|',
  ]
  for (const one of RUNS) {
    const project = await createProject(TEMPLATES)
    const startedAt = Date.now()
    const reports = await runFiles(project, one)
    const seconds = Math.round((Date.now() - startedAt) / 1000)
    const highest = (field: keyof Report) => Math.round(Math.max(...reports.map(report => report[field])))
    rows.push(`| ${one.name} | ${one.files} | ${seconds} s | ${highest('peakMb')} MB | ${highest('privateMb')} MB |`)
    assert.ok(highest('privateMb') < PRIVATE_MB_MAX, `a worker needs too much memory: ${rows.at(-1)}`)
    if (one.flags === REUSED) {
      const growth = growthMb(reports)
      process.stdout.write(`${one.name}: live memory grows by ${growth.toFixed(2)} MB per file\n`)
      assert.ok(growth < GROWTH_MB_MAX, 'closed brokers stay in memory')
    }
  }
  publish(null, rows.join('\n'), 'The highest values of all workers', { nodeVersion: process.versions.node })
}

async function runFiles({ folder, run }: Project, { files, flags }: Run): Promise<Report[]> {
  const temporary = join(folder, 'temporary')
  mkdirSync(temporary)
  const template = join(folder, 'with-broker.mjs')
  for (let file = 0; file < files; file++) copyFileSync(template, join(folder, `${file}.test.mjs`))
  await run(['npx', 'vitest', 'run', '--pool=forks', `--maxWorkers=${WORKERS}`, ...flags], {
    env: { TMPDIR: temporary },
  })
  assert.deepEqual(
    readdirSync(temporary).filter(name => name.startsWith('ottla-')),
    [],
  )
  const lines = readFileSync(join(folder, 'reports.jsonl'), 'utf8').trimEnd().split('\n')
  assert.equal(lines.length, files)
  return lines.map(line => JSON.parse(line) as Report)
}

/** The median growth of a worker's live memory from one file to its next. */
function growthMb(reports: readonly Report[]): number {
  const previous = new Map<number, number>()
  const steps: number[] = []
  for (const { pid, liveMb } of reports) {
    if (previous.has(pid)) steps.push(liveMb - previous.get(pid)!)
    previous.set(pid, liveMb)
  }
  return median(steps)
}
