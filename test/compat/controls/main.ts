import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { check } from '../../harness/checks.js'
import { logDirectory } from '../../harness/folders.js'
import { javaPackages } from '../cache.js'
import { kafkaClasspath } from '../java.js'
import { PrintedResults } from '../printed-results.js'
import { confluentPython } from '../suites/confluent.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { faultChecks } from './faults.js'
import { fixtureChecks, junitJars, pytestPython } from './fixtures.js'
import { kafkajsChecks } from './kafkajs.js'
import { pageChecks } from './pages.js'
import { processChecks } from './processes.js'
import { StartedNodes } from './started-node.js'

const usage = `npm run compat -- controls [--match TEXT]

Tests seeds and the test controls with real clients: from JavaScript, and over HTTP from Python and Java.
Runs the fixtures of the manual with pytest and JUnit.
`

export async function controlsMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: { match: { type: 'string', default: '' }, help: { type: 'boolean' } },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const installs = [javaPackages, kafkaClasspath, junitJars, confluentPython, pytestPython, kafkajsPackages]
  for (const install of installs) await install()
  const results = new PrintedResults()
  const context = { bootstrap: '', prefix: '', match: values.match, report: results.report }
  const checks = { ...faultChecks, ...kafkajsChecks, ...pageChecks, ...fixtureChecks, ...processChecks }
  const waiting = Object.entries(checks).values()
  const work = async (): Promise<void> => {
    for (const [name, body] of waiting) {
      const nodes = new StartedNodes(mkdtempSync(join(tmpdir(), 'ottla-controls-')))
      await check(context, name, () => body(nodes))
      await nodes.close()
      rmSync(nodes.directory, { recursive: true, force: true })
    }
  }
  // Most of the time, clients wait before a retry.
  await Promise.all([work(), work()])
  return results.end(logDirectory)
}
