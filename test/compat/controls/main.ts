import { check, inParallel, part } from '../../harness/checks.js'
import { MATCH, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { requireJava } from '../cache.js'
import { kafkaClasspath } from '../java.js'
import { confluentPython } from '../suites/confluent.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { faultChecks } from './faults.js'
import { fixtureChecks, junitJars, pytestPython } from './fixtures.js'
import { kafkajsChecks } from './kafkajs.js'
import { pageChecks } from './pages.js'
import { processChecks } from './processes.js'
import { StartedNodes } from './started-node.js'
import { checkProgramsOnKafka, transientErrorChecks } from './transient-errors.js'

const CHECKS = {
  ...faultChecks,
  ...kafkajsChecks,
  ...transientErrorChecks,
  ...pageChecks,
  ...fixtureChecks,
  ...processChecks,
}
/** The number of checks that run in parallel. They need little CPU, because their clients mostly wait to retry. */
const JOBS = 2

export const suite = defineSuite({
  about: `Tests seeds and the test controls with real clients: from JavaScript, and over HTTP from Python and Java.
Runs the manual's fixture for JUnit, and the conftest.py of earlier versions.`,
  flags: { match: MATCH, kafka: toggle('run only the programs that meet transient errors, on Apache Kafka') },
  async install() {
    const installs = [requireJava, kafkaClasspath, junitJars, confluentPython, pytestPython, kafkajsPackages]
    for (const install of installs) await install()
  },
  run: (parent, { flags }) =>
    flags.kafka
      ? checkProgramsOnKafka(parent)
      : inParallel(Object.entries(CHECKS), JOBS, ([name, body]) =>
          part(parent, '', context => check(context, name, () => body(new StartedNodes(context)))),
        ),
})
