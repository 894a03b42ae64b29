import { parseArgs } from 'node:util'
import { PrintedResults } from '../printed-results.js'
import { containerChecks } from './containers.js'
import { kafkaChecks } from './kafka.js'

const usage = `npm run compat -- doctor [--containers]

Tests ottla doctor with the working and broken listeners of an Apache Kafka.

  --containers   test it with broken setups in containers instead. Uses the Docker daemon of this Linux machine. If
                 none runs, it installs and starts one, which needs root. Pulls no image.
`

export async function doctorMain(args: readonly string[]): Promise<number> {
  const options = { containers: { type: 'boolean' }, help: { type: 'boolean' } } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const results = new PrintedResults()
  const checks = values.containers ? containerChecks : kafkaChecks
  await checks({ bootstrap: '', prefix: '', match: '', report: results.report })
  return results.end()
}
