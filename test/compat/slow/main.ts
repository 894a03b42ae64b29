import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { check } from '../../harness/checks.js'
import { choice, number, text, texts, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { IO_MODES } from '../../support/disks/io-modes.js'
import { projectDirectory } from '../broker.js'
import { largeBatches } from './batches.js'
import type { Subject } from './cluster.js'
import { coldConsumer, coldSpeed, emptyReplica } from './cold.js'
import { deadName } from './dead-name.js'
import { everydaySyncs } from './everyday-syncs.js'
import { frozenFileSystem, stoppedProcess } from './frozen.js'
import { frozenLoneNode, stalledLoneNode } from './lone-node.js'
import { manyPartitions } from './many-partitions.js'
import { type Case, Report } from './report.js'
import { rollingPartitions } from './roll.js'
import { sickSyncs } from './sick-syncs.js'
import { stalledDirectory, stalledOnlyDisk } from './stall.js'
import { slowSyncs } from './syncs.js'

const CASES: readonly Case[] = [
  coldConsumer,
  emptyReplica,
  stalledDirectory,
  stalledOnlyDisk,
  frozenFileSystem,
  frozenLoneNode,
  stalledLoneNode,
  stoppedProcess,
  largeBatches,
  rollingPartitions,
  slowSyncs,
  sickSyncs,
  manyPartitions,
  ...[1, 3].flatMap(size => [20, 200, 1000].map(syncMs => everydaySyncs(size, syncMs))),
  everydaySyncs(1, 2000),
  deadName,
  coldSpeed,
]

export const suite = defineSuite({
  about: `Measures what a slow disk, a slow name server or one client does to the other clients of a cluster.
Needs an idle machine with Linux and a C compiler. The cases with a slow disk also need root, FUSE and loop devices.`,
  parts: Object.fromEntries(CASES.map(({ name, about, runs }) => [name, `${about} (runs: ${runs})`])),
  flags: {
    mode: choice(IO_MODES, 'log.dir.io.mode, of which inline has no limits of time to meet'),
    runs: number('how often each case is repeated on its cluster'),
    program: text('FOLDER', 'test another built checkout, such as a release'),
    entry: text('FILE', 'the script in its dist/bundle: main.cjs or main.js', 'main.cjs'),
    override: texts('NAME=VALUE', 'set an option of the nodes'),
  },
  async run(context, { flags, parts }) {
    if (!/^[1-9]\d*$/.test(String(flags.runs ?? 1))) throw new UsageError('--runs must be 1 or more')
    const entry = join(resolve(flags.program ?? projectDirectory), 'dist', 'bundle', flags.entry)
    if (!existsSync(entry)) throw new UsageError(`${entry} does not exist: run npm run build`)
    const subject = { entry, mode: flags.mode ?? null, overrides: flags.override }
    for (const name of parts) {
      const one = CASES.find(one => one.name === name)!
      await check(context, `${name}: ${one.about}`, () => runCase(one, subject, flags.runs ?? one.runs))
    }
  },
})

/** Runs one case `runs` times, and returns a table of the results. */
async function runCase(one: Case, subject: Subject, runs: number): Promise<string> {
  const report = new Report(one.name)
  await one.run(subject, runs, report)
  const missed = report.runs.filter(run => run.misses.length > 0).length
  const table = report.table().join('\n')
  assert.ok(missed === 0 || subject.mode === 'inline', `${missed} runs have missed a limit:\n${table}`)
  return table
}
