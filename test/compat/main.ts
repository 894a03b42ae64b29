/** npm run compat -- [SUITE] [options]. Without a name, it runs the suite of the real clients. */
import { describeList } from '../harness/flags.js'
import type { SuiteMain } from '../harness/suite.js'
import { folderOf, SUITES } from '../harness/suites.js'

const rows = SUITES.filter(({ script }) => script === undefined)
const words = process.argv.slice(2)
const isNamed = words[0] !== undefined && !words[0].startsWith('-')
const [name, ...args] = isNamed ? words : ['clients', ...words]
const row = rows.find(row => row.name === name)
const list = describeList(rows.map(({ name, question }) => [name, question]))
if (row === undefined) {
  console.error(`There is no suite ${name}. The suites are:\n\n${list}`)
  process.exit(2)
}
if (!isNamed && args.includes('--help'))
  console.log(`npm run compat -- SUITE [options]\n\n${list}\n\nThe default suite:`)

// Import only the chosen suite, because loading all of them would take seconds.
const { suite }: { suite: SuiteMain } = await import(`../${folderOf(row)}/main.js`)
await suite(`npm run compat -- ${name}`, args)
