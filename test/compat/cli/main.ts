/** npm run compat -- cli: the commands of docs/use/cli.md against Apache Kafka, and their completion in real shells. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { check } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { examples, prepareExamples, stable } from '../../src/cli/admin/manual.js'
import { CASES } from '../../src/cli/admin/transactions/cases.js'
import { UNVERIFIED } from '../../support/hanging-transaction.js'
import { eventually } from '../../support/wait.js'
import { JAVA_OPTIONS, oracleScript, stopKafka } from '../broker.js'
import { javaPackages } from '../cache.js'
import { PrintedResults } from '../printed-results.js'
import { checkJavaClients } from './java-clients.js'
import { checkShells } from './shells.js'
import { checkElectionOnKafka } from './unclean-election.js'

/** `--short` leaves out the unclean election, which needs a second cluster of Kafka. */
export async function cliMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: { short: { type: 'boolean' } } })
  await javaPackages()
  const port = await freePort(2)
  const place = prepareExamples(port, port + 1, await freePort())
  const folder = join(place.cwd, 'kafka')
  const results = new PrintedResults()
  const context = { bootstrap: `localhost:${port}`, prefix: '', match: '', report: results.report }
  try {
    const options = [...place.options, ...Object.entries(UNVERIFIED).map(pair => pair.join('='))].flatMap(option => [
      '--set',
      option,
    ])
    await runOrThrow('bash', [oracleScript, 'start', '--port', String(port), '--dir', folder, ...options], {
      env: { KAFKA_HEAP: JAVA_OPTIONS },
      timeoutMs: 900_000,
    })
    for (const { command, output } of examples) {
      const compare = async () => assert.equal(stable(await place.shell(command)), stable(output))
      // Kafka confirms a change before its brokers have it.
      await check(context, command, () => (/ (list|describe|quorum)\b/.test(command) ? eventually(compare) : compare()))
    }
    for (const [name, body] of Object.entries(CASES)) await check(context, name, () => body(context.bootstrap))
    await checkJavaClients(context)
    await checkShells(context, place)
  } finally {
    await stopKafka(folder, 'SIGKILL')
    place.remove()
  }
  if (!values.short) await checkElectionOnKafka(context)
  return results.end()
}
