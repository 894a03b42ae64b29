import { startBroker } from '#src/index.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { checkRandomPairs } from '../../src/tools/apply/random-files.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { startKafka } from '../broker.js'
import { AUTHORIZER } from '../node-group.js'

/** Applies random pairs of files to Apache Kafka. Kafka has no schema registry, so an Ottla broker serves one. */
export async function checkApply(context: SuiteContext, pairs: number): Promise<void> {
  await check(context, 'apply: the second of two files leads to the same cluster as the second alone', async () => {
    const kafka = await startKafka({ overrides: [AUTHORIZER, 'super.users=User:ANONYMOUS'] })
    context.defer(kafka.stop)
    await using registry = await startBroker({ registry: true })
    const random = new SeededRandom(testSeed())
    await checkRandomPairs(kafka.bootstrap, registry.registryUrl!, temporaryFolder(context, 'apply'), random, pairs)
    return `${pairs} pairs, SEED=${random.seed}`
  })
}
